// Reads typed values from a JSON tree, and tracks their path for error messages.

import { suggest } from "../suggest.js";
import { ATTRIBUTE_NAMES, attributeBit } from "./attributes.js";
import { checkRange, LayoutError, quoted, unknownKey, type Source } from "./error.js";
import { locate, type Document, type Node } from "./json.js";
import { MAX_LABEL_BYTES, MAX_STRING_BYTES } from "./limits.js";
import { trim } from "./strings.js";

const INTEGER = /^[+-]?\d+$/;
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

export class Cursor implements Source {
  constructor(
    private readonly document: Document,
    private readonly node: Node,
    private readonly path = "",
  ) {}

  get value(): Node["value"] {
    return this.node.value;
  }

  get isList(): boolean {
    return Array.isArray(this.value);
  }

  get isObject(): boolean {
    return this.value instanceof Map;
  }

  error(problem: string, hint?: string): LayoutError {
    const { file, text } = this.document;
    const location = { ...locate(text, this.node.offset), path: this.path };
    return new LayoutError(file, location, problem, hint);
  }

  get(key: string): Cursor | undefined {
    const node = this.value instanceof Map ? this.value.get(key) : undefined;
    return node && new Cursor(this.document, node, this.path ? `${this.path}.${key}` : key);
  }

  /** Returns the member that has one of `keys`. There must be exactly one. */
  need(...keys: string[]): Cursor {
    const key = this.oneOf(...keys);
    if (key === undefined) throw this.error(`\`${keys.join("` or `")}\` is missing`);
    return this.get(key)!;
  }

  /** Returns which of the mutually exclusive `keys` is present. */
  oneOf(...keys: string[]): string | undefined {
    const [first, second] = keys.filter((key) => this.get(key));
    if (second) throw this.error(`\`${first}\` and \`${second}\` are mutually exclusive`);
    return first;
  }

  members(): [string, Cursor][] {
    if (!(this.value instanceof Map)) throw this.wrongType("an object");
    return [...this.value.keys()].map((key) => [key, this.get(key)!]);
  }

  /** Checks that this is an object with only the `allowed` keys. */
  only(allowed: readonly string[]): this {
    for (const [key, member] of this.members()) {
      if (!allowed.includes(key)) throw unknownKey(member, key, allowed);
    }
    return this;
  }

  items(): Cursor[] {
    if (!Array.isArray(this.value)) throw this.wrongType("a list");
    return this.value.map((node, at) => new Cursor(this.document, node, `${this.path}[${at}]`));
  }

  text(maxBytes = MAX_STRING_BYTES): string {
    if (typeof this.value !== "string") throw this.wrongType("a string");
    checkRange(this, "bytes in the string", Buffer.byteLength(this.value), maxBytes);
    return this.value;
  }

  /** Reads a string or an integer, so `"row": 13` equals `"row": "13"`. */
  label(): string {
    if (typeof this.value === "bigint") return String(this.value);
    if (typeof this.value !== "string") throw this.wrongType("a string or an integer");
    return this.text(MAX_LABEL_BYTES);
  }

  labels(): string[] {
    return this.items().map((item) => item.label());
  }

  integer(what: string, min: number, max: number): number {
    const found = this.#numeric(INTEGER);
    if (found === undefined) throw this.wrongType("an integer");
    return checkRange(this, what, found, max, min);
  }

  get isNumber(): boolean {
    return this.#numeric(NUMBER) !== undefined;
  }

  number(): number {
    const found = this.#numeric(NUMBER);
    if (found === undefined) throw this.wrongType("a number");
    return found;
  }

  /** Reads a list of attribute names as a bitmask. */
  attributes(): number {
    return this.items().reduce((bits, item) => {
      const word = item.text();
      const bit = attributeBit(trim(word).toLowerCase());
      if (bit !== 0) return bits | bit;
      const problem = `\`${word}\` is not an attribute; expected one of ${quoted(ATTRIBUTE_NAMES)}`;
      throw item.error(problem, suggest(word, ATTRIBUTE_NAMES));
    }, 0);
  }

  #numeric(form: RegExp): number | undefined {
    const text = typeof this.value === "object" ? "" : trim(String(this.value));
    return form.test(text) && Number.isFinite(Number(text)) ? Number(text) : undefined;
  }

  wrongType(expected: string): LayoutError {
    return this.error(`found ${describe(this.value)}, expected ${expected}`);
  }
}

function describe(value: Node["value"]): string {
  if (value === null || typeof value === "boolean") return String(value);
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object";
  if (typeof value !== "string") return `the number ${value}`;
  return `the string ${JSON.stringify(value.slice(0, 40))}${value.length > 40 ? "…" : ""}`;
}
