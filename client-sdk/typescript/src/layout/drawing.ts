// Reads text drawings: one line per row, one word per seat, and `_` for a gap.

import type { Layout } from "../model/definition.js";
import { ATTRIBUTE_NAMES, attributeBit, DERIVABLE } from "./attributes.js";
import type { Builder, NamedRow } from "./builder.js";
import { checkRange, source, unexpected, unknownKey, type Source } from "./error.js";
import { ORIGIN } from "./frame.js";
import { defaultLabel } from "./geometry.js";
import { MAX_CAPACITY, MAX_LINE_BYTES, MAX_PLACES_PER_ROW } from "./limits.js";
import { isGap, lines, splitOnce, trim, unsigned, words } from "./strings.js";

const DECK_KEYS = ["deck", "coach", "section"];
const KEYS = ["name", "zone", "standing", ...DECK_KEYS, "derive", "focal_point", "rank N"];

export function readDrawing(file: string, text: string, builder: Builder): Layout {
  const drawing = new Drawing(builder);
  let line = 0;
  for (const whole of lines(text)) {
    line++;
    const content = trim(splitOnce(whole, "#")?.[0] ?? whole);
    if (content === "") continue;
    const at = source(file, { line });
    checkRange(at, "bytes in the line", Buffer.byteLength(content), MAX_LINE_BYTES);
    const setting = splitOnce(content, ":");
    if (setting) drawing.readSetting(at, trim(setting[0]).toLowerCase(), trim(setting[1]));
    else drawing.readRow(at, content);
  }
  if (drawing.name === undefined) throw source(file).error("`name: …` is missing");
  builder.geometry.endDeck(drawing.deck);
  return builder.finish(drawing.name.at, drawing.name.value);
}

/** The settings that apply to the following rows. */
class Drawing {
  name: { at: Source; value: string } | undefined;
  deck = { name: "", label: "", rows: 0 };
  #zone: number | undefined;
  #derive = 0;

  constructor(private readonly builder: Builder) {}

  readSetting(at: Source, key: string, value: string): void {
    const { builder } = this;
    const bit = attributeBit(key);
    if (key === "name") this.name = { at, value };
    else if (key === "zone") this.#zone = builder.numberedOrNewZone(at, value);
    else if (key === "standing") this.#readStanding(at, value);
    else if (DECK_KEYS.includes(key)) this.#beginDeck(key, value);
    else if (key === "derive") this.#derive = readDerive(at, value);
    else if (key === "focal_point") builder.markFocalPoint(at, words(value));
    else if (key.startsWith("rank ")) builder.markRank(at, words(value), key.slice("rank ".length));
    else if (bit !== 0) builder.mark(at, words(value), (seat) => (seat.attributes |= bit));
    else throw unknownKey(at, key, [...KEYS, ...ATTRIBUTE_NAMES]);
  }

  /** `1A 1B _ 1C 1D`, or with the row's name in front: `12 | 1 2 3 _ 4 5 6` */
  readRow(at: Source, line: string): void {
    const zone = this.#zone;
    if (zone === undefined) {
      const expected =
        "`{` to begin JSON, `name: …` and `zone: …` to begin a drawing, " +
        "or the headings `row` and `seat` of a seat list, or `coach` and `seat`";
      throw this.name ? at.error("`zone: …` is missing") : unexpected(at, line, expected);
    }
    this.deck.rows++;
    const [name, drawn] = splitOnce(line, "|") ?? [String(this.deck.rows), line];
    const places: NamedRow["places"] = [];
    for (const word of words(drawn)) {
      const gaps = isGap(word) ? word.length : 0;
      checkRange(at, "places in the row", places.length + (gaps || 1), MAX_PLACES_PER_ROW);
      // `1A,` and `1A;1B;1C` are lists, but `3,12` is a name.
      if (/[,;](?:$|[^,;]*[,;])/.test(word))
        throw unexpected(at, word, "seat names separated by spaces");
      if (gaps > 0) places.push(...Array<null>(gaps).fill(null));
      else places.push({ seat: word, zone, attributes: 0, rank: 0, unit: 0 });
    }
    this.builder.addRow(at, { name: trim(name), deck: this.deck.name, places }, this.#derive);
    const seats = places.filter(Boolean).map(() => ({ label: "", at: ORIGIN }));
    this.builder.geometry.addRow(trim(name), seats);
  }

  #beginDeck(key: string, name: string): void {
    this.builder.geometry.endDeck(this.deck);
    const noun = key.charAt(0).toUpperCase() + key.slice(1);
    this.deck = { name, label: defaultLabel(noun, name), rows: 0 };
  }

  #readStanding(at: Source, value: string): void {
    const last = words(value).at(-1) ?? "";
    const [name, capacity] = [trim(value.slice(0, -last.length)), unsigned(last)];
    if (name === "" || capacity === undefined)
      throw unexpected(at, value, "a zone and its capacity: `standing: Floor 400`");
    this.builder.declareZone(at, name, checkRange(at, "capacity", capacity, MAX_CAPACITY, 1));
  }
}

function readDerive(at: Source, value: string): number {
  return words(value).reduce((bits, word) => {
    const bit = attributeBit(word.toLowerCase()) & DERIVABLE;
    if (bit === 0) throw unexpected(at, word, "`window`, `aisle` or both");
    return bits | bit;
  }, 0);
}
