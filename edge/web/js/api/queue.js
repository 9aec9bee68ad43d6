// The user's place in a show's waiting room.

import { ignoring } from "./http.js";
import { userRequest } from "./session.js";

/**
 * @param {string} showId
 * @returns {Promise<import("./types.js").QueuePlace | null>} Null if the user has not joined.
 */
export async function queuePlace(showId) {
  const path = /** @type {const} */ (`/queue/status?show_id=${showId}`);
  return (await userRequest("GET", path).catch(ignoring("NOT_FOUND")))?.data ?? null;
}
