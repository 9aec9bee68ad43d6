// What an organisation has set up so far. It is read from its data, so no step is ticked by hand.

import { staffRequest } from "../console/api.js";
import { read } from "../fleet/api.js";

/** @typedef {Awaited<ReturnType<typeof readProgress>>} Progress */

/** Needs the permissions `reports` and `check_in`. */
export async function readProgress() {
  const [usage, events, routes, shows, trips] = await Promise.all([
    read("/orgs/usage"),
    staffRequest("GET", "/catalog/events?per_page=1"),
    staffRequest("GET", "/operator/routes?per_page=1"),
    read("/operator/boarding?started=false&on_sale=true&events=true&per_page=1"),
    read("/operator/boarding?started=false&on_sale=true&events=false&per_page=1"),
  ]);
  return {
    hasHall: usage.used.halls > 0,
    hasVehicle: usage.used.vehicles > 0,
    hasRoute: routes.data.length > 0,
    hasSold: usage.months.some((month) => month.tickets_sold > 0),
    newestEvent: events.data.at(0),
    nextShow: shows.at(0),
    nextTrip: trips.at(0),
  };
}

/**
 * What the organisation sells. Undefined if it has begun with neither kind, or with both.
 * @param {Progress} progress
 */
export function kindOf({ hasHall, hasVehicle, hasRoute, newestEvent, nextTrip }) {
  const runsEvents = hasHall || Boolean(newestEvent);
  const runsTrips = hasVehicle || hasRoute || Boolean(nextTrip);
  if (runsEvents === runsTrips) return undefined;
  return runsEvents ? "events" : "trips";
}
