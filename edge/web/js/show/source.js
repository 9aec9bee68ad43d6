// Where a seat map and its prices are read from.

import { request } from "../api/http.js";

/** @import { Schema } from "#api" */
/** @import { SeatMap, Show, ZoneFares } from "../api/types.js" */
/** @import { Legs } from "./availability.js" */
/**
 * @typedef {object} Source
 * @property {(show: Show, legs: Legs, minVersion: number) => Promise<SeatMap>} map
 * @property {(show: Show, legs: Legs, minVersion?: number) => Promise<ZoneFares[]>} fares
 * @property {boolean} [wheelchair] The party has stated the need for a wheelchair place.
 * @property {string} [channel] Only this channel's places are offered.
 */

/** @type {Record<string, string>} */
const STATES = { f: "free", h: "held", p: "paying", s: "sold", b: "blocked" };

/**
 * The layout that was read last.
 * @type {{id: string, seats: Schema<"LayoutSeat">[]} | undefined}
 */
let layout;

/** @param {boolean} wheelchair @returns {Source} */
export function generalSale(wheelchair) {
  return {
    wheelchair,
    async map(show, legs, version) {
      const query = `${legsQuery(legs)}${wheelchair ? "&wheelchair=true" : ""}`;
      const path = /** @type {const} */ (
        `/shows/${show.id}/availability?${query}&min_version=${version}`
      );
      const { data } = await request("GET", path);
      return withLayout(data, () => request("GET", `/shows/${show.id}/layouts/${data.layout_id}`));
    },
    async fares(show, legs, version = 0) {
      const query = `${legsQuery(legs)}&min_version=${version}`;
      return (await request("GET", `/shows/${show.id}/fares?${query}`)).data;
    },
  };
}

/** @param {Legs} legs */
export function legsQuery({ from_stop, to_stop }) {
  return `from_stop=${from_stop}&to_stop=${to_stop}`;
}

/**
 * @param {Schema<"SeatAvailability">} availability
 * @param {() => Promise<{data: Schema<"LayoutSeat">[]}>} readLayout
 * @returns {Promise<SeatMap>}
 */
export async function withLayout({ trip, layout_id: id, states }, readLayout) {
  if (layout?.id !== id) layout = { id, seats: (await readLayout()).data };
  return { ...trip, seats: layout.seats.map((seat, n) => ({ ...seat, state: STATES[states[n]] })) };
}
