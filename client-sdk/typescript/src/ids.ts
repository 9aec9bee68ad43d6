// Hold and command ids: UUID strings in the API, 16 bytes on the wire.

import { createHash, randomUUIDv7 } from "node:crypto";

import { invalid } from "./errors.js";

const UUID = /^(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$/i;
const HYPHEN = 45;
const DIGITS = Buffer.from("0123456789abcdef");

const text = Buffer.from("00000000-0000-0000-0000-000000000000");

/** Generates a hold or command id: a UUIDv7, so ids sort roughly by creation time. */
export function newId(): string {
  return randomUUIDv7();
}

/**
 * Derives an id from a key of your own, such as an order number. The same key always gives the same
 * id, so a request can be repeated after a restart. The id is a UUIDv8 made from the key's SHA-256.
 */
export function idFromKey(key: string): string {
  if (typeof key !== "string" && !ArrayBuffer.isView(key)) throw invalid("key", "must be a string");
  const bytes = createHash("sha256").update(key).digest().subarray(0, 16);
  // The version and the variant.
  bytes[6] = (bytes[6]! & 0x0f) | 0x80;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return formatId(bytes);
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
