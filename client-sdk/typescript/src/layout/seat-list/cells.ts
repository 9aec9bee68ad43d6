// The values in the cells of a seat list: numbers, ranges, placeholders and attributes.

import { attributeBit } from "../attributes.js";
import { checkRange, type Source } from "../error.js";
import { MAX_PLACES_PER_ROW } from "../limits.js";
import { trim, unsigned } from "../strings.js";

/** `1 A 12` may be the name of one seat, so the words are in lower case. */
const RANGE_WORDS = "to|a|al|au|bis|tot|t/m|til|till|do|hasta|até|ate\u0301";
/** Hyphens, dashes, the minus sign, tildes and the ellipsis. */
const RANGE_SIGNS = "-\u2010-\u2014\u2212~\u301c\uff5e\u2026";
const TO = ` *(?:\\.\\.|[${RANGE_SIGNS}]|à|a\u0300|до|至| (?:${RANGE_WORDS}) ) *`;
const NUMBERS = new RegExp(`^(\\d{1,9})${TO}(\\d{1,9})$`);
const LETTERS = new RegExp(`^(?:[A-Z]${TO}[A-Z]|[a-z]${TO}[a-z])$`);
const LIST_SEPARATOR = /[-–—/&+,; \u00a0]/;
const CONJUNCTION = /^(?:to|thru|through|and|bis|und)$/i;
/** A spreadsheet turns `1-12` into a date such as `12-Jan`. */
const MONTH = /^(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mrz|mai|okt|dez)$/i;
const PLACEHOLDERS = "aisle gangway gap gang stairs pillar empty none n/a nan";
/** As a heading, these may also be the entrance through which a seat is reached. */
export const AISLES = "aisle gang couloir pasillo corridoio gangpad";
/** The keywords of each attribute, in a heading or a cell. */
const KEYWORDS = {
  accessible:
    "accessible accessibility wheelchair wheelchairspace wheelchairplace wheelchairseat " +
    "wheelchairaccessible ada rollstuhl rollstuhlplatz pmr",
  companion: "companion companionseat carer begleitung begleitplatz",
  limited_view: "limitedview restrictedview obstructedview",
  extra_legroom: "extralegroom",
  aisle: `aisleseat gangplatz ${AISLES}`,
  window: "window windowseat fenster fensterplatz fenêtre ventana ventanilla finestrino raam",
  berth_lower: "lowerberth",
  berth_middle: "middleberth",
  berth_upper: "upperberth",
};
const ATTRIBUTES = new Map(
  Object.entries(KEYWORDS).flatMap(([name, words]) =>
    words.split(" ").map((word) => [word, attributeBit(name)] as const),
  ),
);

/** Ignores the case of ASCII letters. */
export function isAmong(words: string, word: string): boolean {
  return words.split(" ").includes(word.replace(/[A-Z]+/g, (upper) => upper.toLowerCase()));
}

/** A cell in lower case, without spaces and punctuation. */
export function keyword(cell: string): string {
  return cell
    .normalize()
    .replace(/[^\p{Alphabetic}\p{N}]/gu, "")
    .toLowerCase();
}

/** The bit of the attribute with this keyword, or 0. */
export function attributeOf(word: string): number {
  return ATTRIBUTES.get(word) ?? 0;
}

export function numberOf(text: string): number | undefined {
  return text.startsWith("+") ? undefined : unsigned(text);
}

/** A cell without surrounding space. The whole number `12.0` is `12`. */
export function valueOf(cell: string): string {
  const text = trim(cell);
  const digits = text.replace(/\.0$/, "");
  return numberOf(digits) === undefined ? text : digits;
}

/** Such as `#N/A`, `#REF!` or `###`. */
export function isFormulaError(cell: string): boolean {
  return cell.startsWith("#") && (/[!?#]$/.test(cell) || isAmong("#n/a #nv", cell));
}

/** Whether a cell is empty or says that there is no seat. */
export function isPlaceholder(cell: string): boolean {
  return !/[^-–—_*?|]/.test(cell) || isAmong(PLACEHOLDERS, cell) || isFormulaError(cell);
}

export function isRange(cell: string): boolean {
  return NUMBERS.test(cell) || LETTERS.test(cell);
}

/** Whether two numbers have other text between them than in the names `1.5` and `101-B-12`. */
export function mayBeRange(cell: string): boolean {
  const between = cell.split(/[0-9０-９]+/).slice(1, -1);
  return between.some((text) => /[^-./_A-Z]/.test(text));
}

/** Refuses a cell that names several rows, coaches or compartments. */
export function checkSingle(at: Source, noun: string, plural: string, cell: string): void {
  const why = `looks like several ${plural} or a date; expected one ${noun} per line`;
  if (isRange(cell) || namesSeveral(cell)) throw at.error(`${noun} ${JSON.stringify(cell)} ${why}`);
}

/** The labels of the seats that a cell names. */
export function seatsOf(at: Source, cell: string): string[] {
  const [, from, to] = NUMBERS.exec(cell) ?? [];
  if (from !== undefined && to !== undefined) {
    const [first, last] = [Number(from), Number(to)];
    checkRange(at, "seats in the range", Math.abs(last - first) + 1, MAX_PLACES_PER_ROW);
    const width = (first <= last ? from : to).length;
    return inclusive(first, last).map((value) => String(value).padStart(width, "0"));
  }
  if (LETTERS.test(cell)) {
    const codes = inclusive(cell.charCodeAt(0), cell.charCodeAt(cell.length - 1));
    return codes.map((code) => String.fromCharCode(code));
  }
  const why = "looks like a list or a date; expected one seat, or a range such as 1-12 or A-F";
  if (namesSeveral(cell)) throw at.error(`seat ${JSON.stringify(cell)} ${why}`);
  return [cell];
}

function inclusive(first: number, last: number): number[] {
  const step = Math.sign(last - first);
  return Array.from({ length: Math.abs(last - first) + 1 }, (_, index) => first + index * step);
}

/** Whether two neighbouring parts are numbers or a date, or all parts are single letters. */
function namesSeveral(cell: string): boolean {
  // One dot may be a decimal point.
  const text = cell.indexOf(".") === cell.lastIndexOf(".") ? cell : cell.replaceAll(".", " ");
  const parts = text.split(LIST_SEPARATOR).filter((part) => part !== "" && !CONJUNCTION.test(part));
  const numeric = parts.map((part) => /\d/.test(part) || MONTH.test(part));
  if (numeric.some((isNumeric, index) => isNumeric && numeric[index + 1])) return true;
  return parts.length > 1 && parts.every((part) => /^[a-z]$/i.test(part));
}
