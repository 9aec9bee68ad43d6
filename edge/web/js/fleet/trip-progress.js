// How far a trip has come, with its times and the load of each leg.

import { hasCode } from "../api/http.js";
import { badge, panel, table, withNote } from "../console/ui.js";
import { assign, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { count, joined, timeOfDay } from "../ui/format.js";
import { read } from "./api.js";

/** @import { Trip } from "./api.js" */
/** @typedef {import("#api").Schema<"LegOccupancy">} Leg */

/** @param {Trip} trip */
export async function progressPanel(trip) {
  /** @type {Leg[]} */
  let legs = [];
  let problem = "";
  try {
    if (isRunning(trip)) legs = await read(`/operator/seat-maps/${trip.id}/load`);
  } catch (error) {
    // An archived trip has no places. The stops are still shown while a shard is down.
    const isGone = hasCode(error, "NOT_FOUND", "TRIP_NOT_FOUND");
    if (!isGone) problem = `The load is unknown. ${describeError(error)}`;
  }
  const content = panel(
    "Progress and load",
    isRunning(trip) && h("p", {}, h("strong", {}, position(trip))),
    problem && h("p", "notice warning", problem),
    stopTable(trip, legs),
    h("small", {}, `Times are local: ${[...new Set(trip.time_zones)].map(zoneName).join(", ")}.`),
  );
  return assign(content, { class: "card stack trip-progress" });
}

/** The index of the last stop that is served. @param {Trip} trip */
export function lastServed({ stops }) {
  return stops.findLastIndex((stop) => !stop.no_alighting);
}

/** The times of a cancelled trip pass although it does not run. @param {Trip} trip */
function isRunning({ state, departed_stops }) {
  return state !== "cancelled" && (state !== "removed" || departed_stops > 0);
}

/** @param {Trip["stops"][number]} stop */
export function isServed({ no_boarding, no_alighting }) {
  return !(no_boarding && no_alighting);
}

/** @param {string} zone */
function zoneName(zone) {
  return zone.replaceAll("_", " ");
}

/** @param {Trip} trip */
function position(trip) {
  const { stops, departed_stops, time_zones } = trip;
  const end = lastServed(trip);
  if (departed_stops === 0) return "Has not departed.";
  if (departed_stops > end) return `Has arrived at ${stops.at(end)?.name}.`;
  const left = stops.slice(0, departed_stops).findLast(isServed) ?? stops[0];
  const next = stops.findIndex((stop, index) => index >= departed_stops && isServed(stop));
  const due = timeOfDay(stops[next].arrival ?? stops[next].departure, time_zones[next]);
  return `Has left ${left.name}. Next stop: ${stops[next].name}${due && ` at ${due}`}.`;
}

/** @param {Trip} trip @param {Leg[]} legs */
function stopTable(trip, legs) {
  const { stops, time_zones, departed_stops } = trip;
  const end = lastServed(trip);
  const hasSeveralZones = new Set(time_zones).size > 1;
  /** @param {number} index */
  const name = (index) =>
    withNote(h("strong", {}, stops[index].name), hasSeveralZones && zoneName(time_zones[index]));
  /** @param {number} index */
  const status = (index) => {
    if (!isServed(stops[index])) return "Not served";
    if (index >= departed_stops || !isRunning(trip)) return "";
    return index >= end ? "Arrived" : "Left";
  };
  /** @param {number} index */
  const arrival = (index) => {
    const time = isServed(stops[index]) && timeOfDay(stops[index].arrival, time_zones[index]);
    return time && withNote(time, lateness(legs[index - 1]?.late_minutes ?? 0));
  };
  /** @param {number} index */
  const departure = (index) =>
    index < end && isServed(stops[index]) && timeOfDay(stops[index].departure, time_zones[index]);
  /** @param {number} index */
  const load = (index) => index < end && index < legs.length && legLoad(trip, legs[index], index);
  return table(
    "Stops",
    [
      { label: "Stop", cell: name },
      { label: "Status", cell: status },
      { label: "Arrives", cell: arrival },
      { label: "Departs", cell: departure },
      ...(legs.length > 0 ? [{ label: "To the next stop", cell: load }] : []),
    ],
    [...stops.keys()],
  );
}

/** @param {number} minutes */
function lateness(minutes) {
  return minutes !== 0 && `${Math.abs(minutes)} min ${minutes > 0 ? "late" : "early"}`;
}

/** @param {Trip} trip @param {Leg} leg @param {number} index That of the stop where it begins. */
function legLoad({ capacity, departed_stops }, leg, index) {
  const { passengers, without_place, reserved, blocked } = leg;
  // A past leg may have been run with another vehicle, so the present capacity says nothing.
  const isPast = index + 1 < departed_stops;
  if (isPast) return count(passengers, "passenger");
  const taken = passengers - without_place + reserved + blocked;
  const figures = joined(
    count(passengers, "passenger"),
    reserved > 0 && `${reserved} reserved`,
    blocked > 0 && `${blocked} blocked`,
    `${Math.max(0, capacity - taken)} free`,
  );
  return h(
    "div",
    "leg-load",
    h("meter", { max: capacity, value: taken, "aria-hidden": "true" }),
    figures,
    without_place > 0 && badge(`${without_place} without a seat`, "warning"),
  );
}
