// Where a seat map and its prices are read from.

import { Plan } from "../../picker/plan.js";
import { API_ROOT, request } from "../api/http.js";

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

/** The plan that was read last. @type {{url: string, plan: Plan} | undefined} */
let known;

/** @param {boolean} wheelchair @returns {Source} */
export function generalSale(wheelchair) {
  return {
    wheelchair,
    async map(show, legs, version) {
      const query = `${legsQuery(legs)}${wheelchair ? "&wheelchair=true" : ""}`;
      const path = /** @type {const} */ (
        `/shows/${show.id}/availability?${query}&min_version=${version}`
      );
      return withPlan((await request("GET", path)).data);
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

/** @param {Schema<"SeatAvailability">} availability @returns {Promise<SeatMap>} */
export async function withPlan({ trip, plan_url: url, states }) {
  if (known?.url !== url) {
    const path = /** @type {`/plans/${string}`} */ (url.slice(API_ROOT.length));
    known = { url, plan: Plan.of((await request("GET", path)).data) };
  }
  const { plan } = known;
  const seats = plan.seats.map(({ name, zone, attributes, unit, index }) => ({
    name,
    zone: zone.name,
    attributes,
    unit,
    state: STATES[states[index]],
  }));
  return { ...trip, seats, plan, plan_url: url };
}
