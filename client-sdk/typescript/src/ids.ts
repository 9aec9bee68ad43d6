// Hold and command ids: UUID strings in the API, 16 bytes on the wire.

import { createHash, randomFillSync } from "node:crypto";

import { invalid } from "./errors.js";

const UUID = /^(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$/i;
const HYPHEN = 45;
const DIGITS = Buffer.from("0123456789abcdef");

/** Random bytes for the next ids, because each request for more is a native call. */
const pool = Buffer.alloc(4_096);
let poolAt = pool.length;
const text = Buffer.from("00000000-0000-0000-0000-000000000000");
/** The newest id, which is usually parsed next. */
let newest: { id: string; bytes: Uint8Array } | undefined;

/** Generates a hold or command id: a UUIDv7, so ids sort roughly by creation time. */
export function newId(): string {
  if (poolAt === pool.length) {
    randomFillSync(pool);
    poolAt = 0;
  }
  const bytes = new Uint8Array(16);
  for (let index = 0; index < 16; index++) bytes[index] = pool[poolAt++]!;
  for (let index = 5, time = Date.now(); index >= 0; index--, time = Math.floor(time / 256)) {
    bytes[index] = time % 256;
  }
  newest = { id: formatId(withVersion(bytes, 7)), bytes };
  return newest.id;
}

/**
 * Derives an id from a key of your own, such as an order number. The same key always gives the same
 * id, so a request can be repeated after a restart. The id is a UUIDv8 made from the key's SHA-256.
 */
export function idFromKey(key: string): string {
  if (typeof key !== "string" && !ArrayBuffer.isView(key)) throw invalid("key", "must be a string");
  return formatId(withVersion(createHash("sha256").update(key).digest().subarray(0, 16), 8));
}

function withVersion(bytes: Uint8Array, version: number): Uint8Array {
  bytes[6] = (bytes[6]! & 0x0f) | (version << 4);
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes;
}

/** Returns an empty string for an absent id. */
export function formatId(bytes: Uint8Array): string {
  if (bytes.length !== 16) return "";
  for (let index = 0, at = 0; index < 16; index++) {
    if (text[at] === HYPHEN) at++;
    text[at++] = DIGITS[bytes[index]! >> 4]!;
    text[at++] = DIGITS[bytes[index]! & 15]!;
  }
  return text.toString("latin1");
}

export function parseId(field: string, id: string): Uint8Array {
  if (newest !== undefined && id === newest.id) return newest.bytes;
  if (typeof id !== "string" || !UUID.test(id)) {
    throw invalid(field, "must be a UUID; idFromKey() derives one from any string");
  }
  const bytes = new Uint8Array(16);
  for (let index = 0, at = 0; index < 16; index++, at += 2) {
    if (id.charCodeAt(at) === HYPHEN) at++;
    bytes[index] = (hexDigit(id.charCodeAt(at)) << 4) | hexDigit(id.charCodeAt(at + 1));
  }
  return bytes;
}

export function parseOptionalId(field: string, id: string | undefined): Uint8Array | undefined {
  return id === undefined ? undefined : parseId(field, id);
}

function hexDigit(char: number): number {
  return (char & 15) + (char > 64 ? 9 : 0);
}
