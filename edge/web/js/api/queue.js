// The user's place in a show's waiting room.

import { ignoring, request } from "./http.js";
import { userRequest } from "./session.js";

/**
 * A link to the waiting room that leads back to the present page.
 * @param {string} showId
 * @param {number} quantity
 */
export function queueLink(showId, quantity) {
  const query = new URLSearchParams({ quantity: `${quantity}`, next: location.hash.slice(1) });
  return `#/queue/${showId}?${query}`;
}

/**
 * @param {string} showId
 * @returns {Promise<import("./types.js").QueuePlace | null>} Null if the user has not joined.
 */
export async function queuePlace(showId) {
  const path = /** @type {const} */ (`/queue/status?show_id=${showId}`);
  return (await userRequest("GET", path).catch(ignoring("NOT_FOUND")))?.data ?? null;
}

/**
 * Moves a waiting user's place up by the room's shared number, which a cache can answer.
 * @param {import("./types.js").QueuePlace | null} place
 * @returns {Promise<import("./types.js").QueuePlace | null>} Null if the place must be read.
 */
export async function advancedPlace(place) {
  if (place?.status !== "waiting" && place?.status !== "sold_out") return null;
  const path = /** @type {const} */ (`/waiting-rooms/${place.serving_url.split("/").at(-1)}`);
  // Users behind one address share its rate limit, and the status has a limit per user.
  const room = (await request("GET", path).catch(ignoring("NOT_FOUND", "RATE_LIMITED")))?.data;
  if (!room || room.status === "closed" || room.now_serving >= place.ticket) return null;
  const position = Math.min(place.position, place.ticket - room.now_serving);
  const { ms_per_thousand, min_ms, max_ms } = room.poll;
  const pause = Math.min(max_ms, Math.max(min_ms, ((position - 1) * ms_per_thousand) / 1000));
  return { ...place, status: room.status, position, poll_after_ms: pause };
}
