// Where a seat map and its prices are read from.

import { withStates } from "../../picker/feed.js";
import { Plan } from "../../picker/plan.js";
import { API_ROOT, request } from "../api/http.js";

/** @import { Schema } from "#api" */
/** @import { Seating } from "../../picker/feed.js" */
/** @import { PlanDocument } from "../../picker/index.js" */
/** @import { SeatMap, Show, ZoneFares } from "../api/types.js" */
/** @import { Legs } from "./availability.js" */
/**
 * @typedef {object} Source
 * @property {(show: Show, legs: Legs, minVersion: number) => Promise<SeatMap>} map
 * @property {(show: Show, legs: Legs, minVersion?: number) => Promise<ZoneFares[]>} fares
 * @property {boolean} [withoutPrices] For staff, who see every zone.
 * @property {boolean} [wheelchair] The party has stated the need for a wheelchair place.
 * @property {string | null} [namesId] Replaces the show's in requests.
 * @property {string} [channel] Only this channel's places are offered.
 */

/** @type {Record<string, string>} */
const STATES = { f: "free", t: "taken", h: "held", p: "paying", s: "sold", b: "blocked" };

/** The plan that was used last. @type {{plan_url: string, plan: PlanDocument} | undefined} */
let known;

/** @param {boolean} wheelchair @returns {Source} */
export function generalSale(wheelchair) {
  return {
    wheelchair,
    async map(show, legs, version) {
      const path = seatingPath(show, legs, wheelchair);
      const { data } = await request("GET", `${path}&min_version=${version}`);
      return seatMapOf(withStates(data, await readPlan(data.plan_url)));
    },
    async fares(show, legs, version = 0) {
      const names = show.names_id ? `&if_names=${show.names_id}` : "";
      const query = `${legsQuery(legs)}&min_version=${version}${names}`;
      return (await request("GET", `/shows/${show.id}/fares?${query}`)).data;
    },
  };
}

/** @param {Show} show @param {Legs} legs */
export function seatingPath({ id }, legs, wheelchair = false) {
  const query = `${legsQuery(legs)}${wheelchair ? "&wheelchair=true" : ""}`;
  return /** @type {const} */ (`/shows/${id}/seating?${query}`);
}

/** @param {Legs} legs */
export function legsQuery({ from_stop, to_stop }) {
  return `from_stop=${from_stop}&to_stop=${to_stop}`;
}

/** @param {Seating} seating @returns {SeatMap} */
export function seatMapOf(seating) {
  const { plan_url, sale_opens_at, sale_closes_at } = seating;
  known = { plan_url, plan: seating.plan };
  const plan = Plan.of(seating.plan);
  const zones = seating.zones.map(({ name, free }, index) => ({
    name,
    general_admission: plan.zones[index].capacity !== null,
    totals: { free },
  }));
  return {
    ...seating,
    names_id: seating.names_id ?? null,
    stops: /** @type {Schema<"Stop">[]} */ (seating.stops),
    rules: { ...seating.rules, sale_opens_at, sale_closes_at },
    zones,
    totals: { free: zones.reduce((sum, { totals }) => sum + totals.free, 0) },
    plan,
    seats: seatsOf(plan, seating.states),
  };
}

/** @param {string} url */
export async function readPlan(url) {
  if (known?.plan_url !== url) {
    const path = /** @type {`/plans/${string}`} */ (url.slice(API_ROOT.length));
    known = { plan_url: url, plan: (await request("GET", path)).data };
  }
  return known.plan;
}

/** @param {Plan} plan @param {ArrayLike<string>} states A letter for each seat. */
export function seatsOf(plan, states) {
  return plan.seats.map(({ name, zone, attributes, unit, index }) => ({
    name,
    zone: zone.name,
    attributes,
    unit,
    state: STATES[states[index]],
  }));
}
