// Retry delays.

const BASE_MS = 10;
export const BACKOFF_CAP_MS = 250;

/** Exponential backoff with full jitter, so that calls that failed together retry apart. */
export function backoffMs(retries: number): number {
  return Math.random() * Math.min(BASE_MS * 2 ** retries, BACKOFF_CAP_MS);
}
