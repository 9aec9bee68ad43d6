// Text rules of layout files. White space is Unicode's, which differs from that of `String.trim`.

const SPACE = /\p{White_Space}/u;

export function trim(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && SPACE.test(text[start]!)) start++;
  while (start < end && SPACE.test(text[end - 1]!)) end--;
  return text.slice(start, end);
}

export function hasSpace(text: string): boolean {
  return SPACE.test(text);
}

export function words(text: string): string[] {
  return text.split(SPACE).filter((word) => word !== "");
}

export function* lines(text: string): Generator<string> {
  for (let start = 0; start < text.length;) {
    const found = text.indexOf("\n", start);
    const end = found < 0 ? text.length : found;
    yield text.slice(start, end);
    start = end + 1;
  }
}

/** Splits at the first separator, if there is one. */
export function splitOnce(text: string, separator: string): [string, string] | undefined {
  const at = text.indexOf(separator);
  return at < 0 ? undefined : [text.slice(0, at), text.slice(at + separator.length)];
}

/** Parses an unsigned 32-bit integer. */
export function unsigned(text: string): number | undefined {
  return /^\+?\d+$/.test(text) && Number(text) < 2 ** 32 ? Number(text) : undefined;
}

/** Shortens trimmed text to whole characters within `maxBytes` of UTF-8. */
export function truncate(text: string, maxBytes: number): string {
  return trim(text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(maxBytes)).read));
}

/** Whether a word of a pattern or drawing is one or more gaps. */
export function isGap(word: string): boolean {
  return !/[^_]/.test(word);
}

/** Replaces control characters with spaces. */
export function oneLine(text: string): string {
  return text.replace(/\p{Cc}/gu, " ");
}
