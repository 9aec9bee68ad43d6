// The words of the reports, for a seller of trips, of events or of both.

import { staffRequest } from "../console/api.js";

const TRIPS = {
  one: "Trip",
  many: "Trips",
  group: "Route",
  load: "Load factor",
  sold: "Seats sold, all legs",
  capacity: "Capacity, all legs",
  list: "Trips and their legs",
  starts: "Departures",
  none: "No trip departs on these days.",
};

/** @typedef {typeof TRIPS} Words */

/** @type {Words} */
const EVENTS = {
  one: "Show",
  many: "Shows",
  group: "Event",
  load: "Occupancy",
  sold: "Seats sold",
  capacity: "Capacity",
  list: "Shows",
  starts: "Shows",
  none: "No show starts on these days.",
};

/** @type {Words} */
const BOTH = {
  ...TRIPS,
  one: "Trip or show",
  many: "Trips and shows",
  group: "Route or event",
  list: "Trips and shows",
  starts: "Trips and shows",
  none: "No trip or show starts on these days.",
};

/** @returns {Promise<Words>} */
export async function sellersWords() {
  const [events, vehicles] = await Promise.all([
    staffRequest("GET", "/catalog/events?per_page=1"),
    staffRequest("GET", "/operator/buses?per_page=1"),
  ]);
  if (events.data.length === 0) return TRIPS;
  return vehicles.data.length === 0 ? EVENTS : BOTH;
}
