// Suggests the word that a misspelt one stands for.

import { distance } from "fastest-levenshtein";

/** Edit distance is quadratic, and longer input is not a typo. */
const MAX_TYPO_LENGTH = 64;

export function suggest(found: string, allowed: Iterable<string>): string | undefined {
  if (found.length > MAX_TYPO_LENGTH) return undefined;
  let nearest: string | undefined;
  let limit = 1 + Math.floor(found.length / 4);
  for (const word of allowed) {
    const edits = distance(found.toLowerCase(), word.toLowerCase());
    if (edits <= limit) [nearest, limit] = [word, edits - 1];
  }
  return nearest && `did you mean \`${nearest}\`?`;
}
