// Parses JSON with comments into a tree that keeps key order and source offsets.

import { printParseErrorCode, visit } from "jsonc-parser";

import { LayoutError, type Location } from "./error.js";
import { MAX_DEPTH, MAX_PLACES, MAX_VALUES } from "./limits.js";
import { lines, trim } from "./strings.js";

export interface Node {
  offset: number;
  /** Whole numbers are `bigint`, because a 64-bit id must keep its digits. */
  value: null | boolean | bigint | number | string | Node[] | Map<string, Node>;
}

export interface Document {
  file: string;
  text: string;
}

/** Whether the first line that is not a comment begins a JSON document. */
export function isJson(text: string): boolean {
  for (const line of lines(text)) {
    const content = trim(line);
    if (!/^(?:$|#|\/\/)/.test(content)) return /^(?:[{[]|\/\*)/.test(content);
  }
  return false;
}

export function parseJson({ file, text }: Document): Node {
  const fail = (offset: number, problem: string): never => {
    throw new LayoutError(file, locate(text, offset), `is not valid JSON: ${problem}`);
  };
  const roots: Node[] = [];
  const open: (Node[] | Map<string, Node>)[] = [];
  let key = "";
  let values = 0;
  const add = (offset: number, value: Node["value"]): void => {
    if (++values > MAX_VALUES) fail(offset, `the file exceeds the limit of ${MAX_VALUES} values`);
    const [parent, node] = [open.at(-1) ?? roots, { offset, value }];
    if (parent instanceof Map && parent.has(key))
      fail(offset, `\`${key}\` appears twice in this object`);
    const items = parent instanceof Map ? parent.set(key, node).size : parent.push(node);
    if (items > MAX_PLACES)
      fail(offset, `a list or object exceeds the limit of ${MAX_PLACES} items`);
    if (typeof value === "object" && value !== null && open.push(value) > MAX_DEPTH) {
      fail(offset, `values are nested more than ${MAX_DEPTH} deep`);
    }
  };
  const checkText = (value: string, offset: number): string =>
    /\p{Cs}/u.test(value) ? fail(offset, "unpaired surrogate") : value;
  const onLiteralValue = (value: Node["value"], offset: number, length: number): void => {
    if (typeof value === "string") checkText(value, offset);
    if (value === Infinity || value === -Infinity) fail(offset, "number out of range");
    add(offset, typeof value === "number" ? exact(text.slice(offset, offset + length)) : value);
  };
  visit(
    withoutHashComments(text),
    {
      onObjectBegin: (offset) => add(offset, new Map()),
      onArrayBegin: (offset) => add(offset, []),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty: (name, offset) => (key = checkText(name, offset)),
      onLiteralValue,
      onError: (code, offset) =>
        fail(
          offset,
          printParseErrorCode(code)
            .replace(/\B[A-Z]/g, " $&")
            .toLowerCase(),
        ),
    },
    { allowTrailingComma: true },
  );
  return roots[0]!;
}

/** Spreadsheets and scripts write 1 as 1.0. */
function exact(literal: string): bigint | number {
  const value = Number(literal);
  if (Number.isInteger(value) && Math.abs(value) < 1e15) return BigInt(value);
  return /^-?\d{1,19}$/.test(literal) ? BigInt(literal) : value;
}

/** Replaces `#` comments, which the parser does not know, with spaces. */
function withoutHashComments(text: string): string {
  const tokens = /\\.|["#]|\/[/*]/g;
  let result = "";
  let inString = false;
  for (let match; (match = tokens.exec(text));) {
    const [token] = match;
    if (token === '"') inString = !inString;
    if (inString || !["#", "//", "/*"].includes(token)) continue;
    const terminator = token === "/*" ? "*/" : "\n";
    const found = text.indexOf(terminator, tokens.lastIndex);
    const end = found < 0 ? text.length : found;
    if (token === "#")
      result += text.slice(result.length, match.index) + " ".repeat(end - match.index);
    tokens.lastIndex = end + terminator.length;
  }
  return result + text.slice(result.length);
}

export function locate(text: string, offset: number): Location {
  let [line, column] = [1, 1];
  for (const char of text.slice(0, offset)) {
    if (char === "\n") line++;
    column = char === "\n" ? 1 : column + 1;
  }
  return { line, column };
}
