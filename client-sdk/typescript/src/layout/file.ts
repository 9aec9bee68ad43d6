// Layouts that stand for a file. The client passes the bytes on, and a node reads them.

import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";

import { messageOf } from "../errors.js";
import type { LayoutFile } from "../generated/seatgrid/v1/types.js";
import { wireText } from "../model/basics.js";
import type { Layout } from "../model/definition.js";
import { LayoutError } from "./error.js";

/** The nodes' limit. Checking it here keeps a larger file from being loaded and sent. */
const MAX_FILE_BYTES = 64 << 20;

const FIELDS: (keyof Layout)[] = ["name", "zones", "rows", "geometry", "warnings"];

export interface LayoutFileOptions {
  /**
   * What the columns of a seat list mean, such as `"Wagon=coach, Note=ignore"`. The error for an
   * unknown column has the mapping to complete.
   */
  columns?: string;
}

const files = new WeakMap<object, LayoutFile>();

/**
 * Loads Seatgrid JSON, a drawing, a pretix seating plan or a seat list. Throws `LayoutError` if the
 * file cannot be read or is too large. The call that takes the layout checks its content.
 *
 * The result has no readable fields: `Client.readLayout` returns them.
 */
export async function readLayout(
  path: string | URL,
  options: LayoutFileOptions = {},
): Promise<Layout> {
  const name = String(path);
  let content: Buffer;
  try {
    // `end` is inclusive, so an oversized file gives one byte too many.
    content = await buffer(createReadStream(path, { end: MAX_FILE_BYTES }));
  } catch (error) {
    throw new LayoutError(`${name}: cannot be read: ${messageOf(error)}`, { file: name });
  }
  return fileLayout({ name, content, columns: columnsOf(options) });
}

/** Like `readLayout`, for the content of a file. `file` is used only in error messages. */
export function parseLayout(
  content: string | Uint8Array,
  file = "layout",
  options: LayoutFileOptions = {},
): Layout {
  // This copies the bytes, so that the caller can reuse its buffer.
  const bytes = Buffer.from(ArrayBuffer.isView(content) ? content : wireText("content", content));
  return fileLayout({ name: file, content: bytes, columns: columnsOf(options) });
}

function columnsOf({ columns = "" }: LayoutFileOptions): string {
  return wireText("columns", columns);
}

/** Returns undefined unless the layout is a result of `readLayout` or `parseLayout`. */
export function fileOf(layout: unknown): LayoutFile | undefined {
  return files.get(layout as object);
}

function fileLayout(file: LayoutFile): Layout {
  if (file.content.length > MAX_FILE_BYTES) {
    const problem = `the file exceeds the limit of ${MAX_FILE_BYTES} bytes`;
    throw new LayoutError(`${file.name}: ${problem}`, { file: file.name });
  }
  const layout = {};
  for (const field of FIELDS) {
    const refuse = (): never => {
      const replacement = `use (await client.readLayout(layout)).${field}`;
      throw new TypeError(`a layout file has no ${field} until a node has read it; ${replacement}`);
    };
    // Enumerable, so that a spread or `JSON.stringify` fails too, instead of losing the file.
    Object.defineProperty(layout, field, { enumerable: true, get: refuse, set: refuse });
  }
  files.set(layout, file);
  return layout as Layout;
}
