// Reads the words in the attribute columns of a seat list.

import { AISLE, attributeBit, WINDOW } from "../attributes.js";
import { source } from "../error.js";
import { trim } from "../strings.js";
import { attributeOf, isAmong, keyword, valueOf } from "./cells.js";
import type { Columns } from "./columns.js";
import type { Header } from "./header.js";
import { checkRecord, records } from "./records.js";
import { endsInTotal } from "./totals.js";
import { quoted, type Warnings } from "./warnings.js";

const YES = "yes y x 1 true ja j wahr oui sí si ✓ ✔";
export const NO = "no n 0 false nein falsch non - none standard regular normal seat";
const MIDDLE = "middle middleseat centre center mitte milieu";
const BERTH_LOWER = attributeBit("berth_lower");
const BERTH_MIDDLE = attributeBit("berth_middle");
const BERTH_UPPER = attributeBit("berth_upper");
/** Words that are clear only in a column of positions. */
const POSITIONS = {
  w: WINDOW,
  a: AISLE,
  m: 0,
  "single solo windowaisle einzelplatz isolée": WINDOW | AISLE,
};
/** Words that are clear only in a column of berths. A side berth lies along the aisle. */
const LEVELS = {
  "lower lb bottom unten bas basse": BERTH_LOWER,
  "middle mb mitte milieu": BERTH_MIDDLE,
  "upper ub top oben haut haute": BERTH_UPPER,
  "sidelower sl": BERTH_LOWER | AISLE,
  "sidemiddle sm": BERTH_MIDDLE | AISLE,
  "sideupper su": BERTH_UPPER | AISLE,
};

export function wordsOf(cell: string): string[] {
  return cell.split(/[,;|]/).map(trim).filter(Boolean);
}

/** The bits that a word sets in this column, or undefined if the word is unknown. */
export function meaningOf(columns: Columns, column: number, word: string): number | undefined {
  const own = columns.attributes.get(column);
  if (own && isAmong(YES, word)) return own;
  const key = keyword(word);
  const special = { [columns.position]: POSITIONS, [columns.berth]: LEVELS }[column] ?? {};
  for (const [names, bits] of Object.entries<number>(special)) if (isAmong(names, key)) return bits;
  const bit = attributeOf(key);
  return bit !== 0 || isAmong(NO, word) || isAmong(MIDDLE, key) ? bit : undefined;
}

export function berthLevels(bits: number): number {
  return [BERTH_LOWER, BERTH_MIDDLE, BERTH_UPPER].filter((bit) => bits & bit).length;
}

/**
 * Drops each ambiguous column that has an unknown number or letter. In a hall, `Aisle` may be the
 * number of an entrance, and its `1` does not mean yes.
 */
export function withoutMisreadColumns(file: string, header: Header, warnings: Warnings): Header {
  const ambiguous = [header.aisle, header.position, header.berth].filter((column) => column >= 0);
  if (ambiguous.length === 0) return header;
  const kept = new Map(header.attributes);
  for (const record of records(header.table, header.delimiter)) {
    const line = header.line + record.linesBefore;
    checkRecord(source(file, { line }), record);
    for (const column of ambiguous) {
      const cell = valueOf(record.cells[column] ?? "");
      const heading = header.headings[column]!;
      if (!kept.has(column) || cell === heading) continue;
      const unknown = wordsOf(cell).filter((word) => meaningOf(header, column, word) === undefined);
      // A line of totals may count the marks.
      if (!unknown.some(isCode) || record.cells.some(endsInTotal)) continue;
      warnings.add(line, `${quoted(cell)} is not a known value of ${quoted(heading)}`);
      kept.delete(column);
    }
  }
  return { ...header, attributes: kept };
}

function isCode(word: string): boolean {
  return /^(?:.$|\d)/su.test(word);
}
