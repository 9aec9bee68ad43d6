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
import { source } from "./error.js";
import { isJson, parseJson } from "./json.js";
import { MAX_FILE_BYTES } from "./limits.js";
import { readNative } from "./native.js";
import { isPlan, readPlan } from "./pretix.js";
import { trim } from "./strings.js";

/** Reads Seatgrid JSON, a text drawing or a pretix seating plan. Throws `LayoutError`. */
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
  const text = decode(ArrayBuffer.isView(content) ? content : wireText("content", content), file);
  const builder = new Builder(source(file));
  if (!isJson(text)) return readDrawing(file, text, builder);
  const document = { file, text };
  const root = new Cursor(document, parseJson(document));
  return isPlan(root) ? readPlan(root, builder) : readNative(root, builder);
}

function decode(content: string | Uint8Array, file: string): string {
  const at = source(file);
  if (Buffer.byteLength(content) > MAX_FILE_BYTES)
    throw at.error(`the file exceeds the limit of ${MAX_FILE_BYTES} bytes`);
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  if (!isUtf8(bytes)) throw at.error("is not UTF-8 text", "save the file as UTF-8");
  // The decoder drops a byte order mark.
  const text = new TextDecoder().decode(bytes);
  if (trim(text) === "") throw at.error("the file is empty");
  return text.includes("\n") ? text : text.replaceAll("\r", "\n");
}
