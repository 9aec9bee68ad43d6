// A trip's seat map as its staff see it.

import { Plan } from "../../picker/plan.js";
import { hasPassed } from "../api/clock.js";
import { staffRequest } from "../console/api.js";
import { generalSale, legsQuery, readPlan, seatsOf } from "../show/source.js";

/** @import { Show, StaffMap } from "../api/types.js" */
/** @import { Availability, Legs } from "../show/availability.js" */
/** @import { Source } from "../show/source.js" */

/** Every seat in its actual state, without prices or a buyer's limits. @type {Source} */
export const ALL_SEATS = {
  withoutPrices: true,
  fares: async () => [],
  async map(show, legs) {
    const map = await readMap(show, legs);
    const allocated = new Set(activeChannels(map).flatMap((channel) => channel.seats));
    for (const seat of map.seats) {
      if (seat.state === "free" && allocated.has(seat.name)) seat.state = "allocated";
    }
    return { ...map, rules: { ...map.rules, max_seats_per_buyer: 0, max_seats_per_hold: 0 } };
  },
};

/**
 * What the counter can sell: a channel's places, or without one those on general sale.
 * @param {string | undefined} channel
 * @param {boolean} wheelchair
 * @returns {Source}
 */
export function counterSource(channel, wheelchair) {
  const general = generalSale(wheelchair);
  if (!channel) return general;
  return {
    ...general,
    channel,
    map: async (show, legs, version) => onlyChannel(await readMap(show, legs, version), channel),
  };
}

/** @param {Availability} availability Its source is `ALL_SEATS`. */
export function staffMap({ map }) {
  return /** @type {StaffMap} */ (map);
}

/** @param {Pick<StaffMap, "channels">} map */
export function activeChannels({ channels }) {
  return channels.filter((channel) => !hasPassed(channel.release_at));
}

/** @param {Show} show @param {Legs} legs @returns {Promise<StaffMap>} */
export async function readMap({ id }, legs, minVersion = 0) {
  const path = /** @type {const} */ (`/operator/seat-maps/${id}`);
  const { data } = await staffRequest(
    "GET",
    `${path}?${legsQuery(legs)}&min_version=${minVersion}`,
  );
  const plan = Plan.of(await readPlan(data.plan_url));
  return { ...data.trip, plan, plan_url: data.plan_url, seats: seatsOf(plan, data.states) };
}

/** @param {StaffMap} map @param {string} name */
function onlyChannel(map, name) {
  const channels = activeChannels(map);
  const own = channels.find((channel) => channel.name === name);
  const owners = new Map(channels.flatMap((it) => it.seats.map((seat) => [seat, it])));
  const left = own ? Math.max(0, own.quota - own.used) : 0;
  for (const seat of map.seats.filter(({ state }) => state === "free")) {
    const owner = owners.get(seat.name);
    if (owner ? owner !== own : seat.zone !== own?.zone || left === 0) seat.state = "blocked";
  }
  for (const { name, totals } of map.zones) {
    const seats = map.seats.filter(({ zone, state }) => zone === name && state === "free");
    totals.free = name === own?.zone ? Math.min(left, totals.free) : seats.length;
  }
  return map;
}
