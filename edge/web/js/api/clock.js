// The server's time, so that countdowns are right on a device whose clock is not.

let offsetMs = 0;

export function now() {
  return Date.now() + offsetMs;
}

/** @param {string | null} time */
export function hasPassed(time) {
  return time !== null && Date.parse(time) <= now();
}

/**
 * The header has whole seconds, so small differences are ignored to keep countdowns steady.
 * @param {Response} response
 */
export function synchronize(response) {
  const measured = Date.parse(response.headers.get("Date") ?? "") + 500 - Date.now();
  if (Math.abs(measured - offsetMs) > 2000) offsetMs = measured;
}

/** @param {number} ms @returns {Promise<void>} */
export function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
