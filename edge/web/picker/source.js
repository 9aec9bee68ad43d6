// Where an element's attributes say that its data comes from.

/** @import { Fetch } from "./api.js" */
/** @import { Legs } from "./session.js" */
/** @import { Access } from "./shared.js" */
/**
 * `url` is the edge's with a trip, and otherwise the seating's.
 * @typedef {Access & {url: URL, trip: string | null, legs: Legs | undefined}} Source
 */

/** @param {Element} element @param {Fetch} fetch @returns {Source | undefined} */
export function sourceOf(element, fetch) {
  const names = ["token", "trip", "api", "src", "from", "to"];
  const [token, trip, api, src, from, to] = names.map((name) => element.getAttribute(name));
  const legs = from && to ? { from_stop: Number(from), to_stop: Number(to) } : undefined;
  const script = import.meta.url ?? "";
  if (token && trip)
    return { fetch, token, trip, legs, url: new URL(api ?? script, location.href) };
  if (!src) return undefined;
  // Other paths belong to the page's site, and a bundled script does not come from the edge.
  const edge = api ?? (script.includes("/assets/picker/") ? script : "");
  const base = new URL(src.startsWith("/api/v1/") ? edge : "", location.href);
  return { fetch, token, trip: null, legs, url: new URL(src, base) };
}
