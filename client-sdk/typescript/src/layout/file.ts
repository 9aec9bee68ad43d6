// Reads layout files, and detects their format from the content.

import { isUtf8 } from "node:buffer";
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";

import { messageOf } from "../errors.js";
import { wireText } from "../model/basics.js";
import type { Layout } from "../model/definition.js";
import { Builder } from "./builder.js";
import { Cursor } from "./cursor.js";
import { readDrawing } from "./drawing.js";
import { LayoutError, source } from "./error.js";
import { isJson, parseJson } from "./json.js";
import { MAX_FILE_BYTES } from "./limits.js";
import { readNative } from "./native.js";
import { isPlan, readPlan } from "./pretix.js";
import { readSeatList } from "./seat-list/index.js";
import { trim } from "./strings.js";

/** The first bytes of a ZIP archive or of an OLE compound file, in hexadecimal. */
const SPREADSHEET_SIGNATURE = /^(?:504b0304|d0cf11e0a1b11ae1)/;
const UTF16_BY_MARK: Record<string, string> = { fffe: "utf-16le", feff: "utf-16be" };
/** The bytes 0x80 to 0x9f, which the `TextDecoder` of some Node.js versions reads as Latin-1. */
const WINDOWS_1252 = "€?‚ƒ„…†‡ˆ‰Š‹Œ?Ž??‘’“”•–—˜™š›œ?žŸ";

/** Reads Seatgrid JSON, a drawing, a pretix seating plan or a seat list. Throws `LayoutError`. */
export async function readLayout(path: string | URL): Promise<Layout> {
  const file = String(path);
  let bytes: Buffer;
  try {
    // `end` is inclusive, so an oversized file gives one byte too many.
    bytes = await buffer(createReadStream(path, { end: MAX_FILE_BYTES }));
  } catch (error) {
    throw source(file).error(`cannot be read: ${messageOf(error)}`);
  }
  return parseLayout(bytes, file);
}

/** Like `readLayout`, for the content of a file. `file` is used only in error messages. */
export function parseLayout(content: string | Uint8Array, file = "layout"): Layout {
  const at = source(file);
  const given = ArrayBuffer.isView(content) ? content : wireText("content", content);
  if (Buffer.byteLength(given) > MAX_FILE_BYTES)
    throw at.error(`the file exceeds the limit of ${MAX_FILE_BYTES} bytes`);
  const bytes = typeof given === "string" ? Buffer.from(given) : given;
  if (SPREADSHEET_SIGNATURE.test(Buffer.from(bytes.subarray(0, 8)).toString("hex"))) {
    const found = "a spreadsheet (.xlsx, .ods, .xls) or another archive";
    throw at.error(`found ${found}, expected text; save the sheet as CSV`);
  }
  if (!isUtf8(bytes)) {
    const list = readSeatList(file, withLineFeeds(decodeLegacy(bytes)));
    if (list === undefined) throw at.error("is not UTF-8 text", "save the file as UTF-8");
    return list;
  }
  // The decoder drops a byte order mark.
  const text = withLineFeeds(new TextDecoder().decode(bytes));
  if (trim(text) === "") throw at.error("the file is empty");
  try {
    return readJsonOrDrawing(file, text);
  } catch (error) {
    // A title can make a seat list begin like any other format, so it is tried last.
    const list = error instanceof LayoutError ? readSeatList(file, text) : undefined;
    if (list === undefined) throw error;
    return list;
  }
}

function readJsonOrDrawing(file: string, text: string): Layout {
  const builder = new Builder(source(file));
  if (!isJson(text)) return readDrawing(file, text, builder);
  const document = { file, text };
  const root = new Cursor(document, parseJson(document));
  return isPlan(root) ? readPlan(root, builder) : readNative(root, builder);
}

function withLineFeeds(text: string): string {
  return text.includes("\n") ? text : text.replaceAll("\r", "\n");
}

/** Reads UTF-16 with a byte order mark, or else Windows-1252. Empty if the text is invalid. */
function decodeLegacy(content: Uint8Array): string {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
  if (bytes.toString("hex", 0, 3) === "efbbbf") return "";
  const utf16 = UTF16_BY_MARK[bytes.toString("hex", 0, 2)];
  if (utf16 === undefined) {
    const special = (char: string): string => WINDOWS_1252.charAt(char.charCodeAt(0) - 0x80);
    return bytes.toString("latin1").replace(/[\x80-\x9f]/g, special);
  }
  try {
    return new TextDecoder(utf16, { fatal: true }).decode(bytes);
  } catch {
    return "";
  }
}
