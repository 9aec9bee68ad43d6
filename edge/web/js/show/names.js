// Seat names, zone names and stop indexes mean something only together with a trip's `names_id`.
// Whatever a page keeps of them also keeps that id, and a request sends it as `if_names`.

import { ApiError } from "../api/http.js";

export const NAMES_CHANGED = "NAMES_CHANGED";

/** The refusal that a request with outdated names would get. */
export function namesChanged() {
  return new ApiError({ code: NAMES_CHANGED });
}

/**
 * False if either id is unknown.
 * @param {string | null | undefined} one
 * @param {string | null | undefined} other
 */
export function namesDiffer(one, other) {
  return Boolean(one && other && one !== other);
}

/**
 * The query of a link that names stops.
 * @param {string | null} names_id
 * @param {number} from
 * @param {number} to
 */
export function rideQuery(names_id, from, to) {
  return new URLSearchParams({
    from: `${from}`,
    to: `${to}`,
    ...(names_id && { names: names_id }),
  });
}

/**
 * One trip in the link to a journey.
 * @param {string} show_id
 * @param {string | null} names_id
 * @param {number} from
 * @param {number} to
 */
export function tripText(show_id, names_id, from, to) {
  return `${show_id}${names_id ? `.${names_id}` : ""}:${from}:${to}`;
}
