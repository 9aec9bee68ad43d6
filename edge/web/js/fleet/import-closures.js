// The trips that a GTFS upload keeps off sale, and the ways to settle them.

import { checkbox, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { inLocalTime } from "./import-times.js";

/** @import { Schema } from "#api" */

/** @typedef {Schema<"TimetableDifference">} Difference */
/** @typedef {Schema<"AcceptedCause">} AcceptedCause */

/** @type {Record<string, {label: string, advice: string}>} */
const CAUSES = {
  duplicate: {
    label: "Duplicate",
    advice:
      "Another trip sells the same ride. If they are one vehicle, cancel this trip or remove the shared stops. If they are two, sell the duplicates below.",
  },
  guess: {
    label: "Faulty feed",
    advice: "Correct the feed and upload it again. If the trips are right, sell them below.",
  },
  vehicle: {
    label: "Other vehicle",
    advice:
      "Give the trip a rule, change its vehicle on its page, and apply the timetable again. If its seats are right, sell it below.",
  },
  pending: {
    label: "Change waits",
    advice: "Preview again, and agree to the change or choose the trip’s departure.",
  },
};
/** @type {[AcceptedCause, string][]} */
const ACCEPTANCES = [
  ["duplicate", "Sell all duplicates of these days: they are separate vehicles"],
  ["guess", "Sell all trips of these days that rest on a guess"],
  ["vehicle", "Sell all trips of these days with the seats that they have"],
];

/** @param {Difference} difference @param {boolean} isApplied @param {string} timeZone */
export function closedTrips({ closed, closures = [] }, isApplied, timeZone) {
  if (closures.length === 0) return null;
  const advice = Object.entries(closed ?? {}).map(([cause, trips]) =>
    h("li", {}, `${CAUSES[cause].label}, ${count(trips, "trip")}: ${CAUSES[cause].advice}`),
  );
  const heading = isApplied ? "These rides are off sale." : "These rides will be off sale.";
  return h(
    "div",
    "stack",
    h("div", "notice warning file-warnings", heading, h("ul", {}, ...advice)),
    table(
      "Rides off sale",
      [
        { label: "Trip", cell: (it) => it.trip },
        { label: "Cause", cell: (it) => CAUSES[it.cause].label },
        {
          label: "Off sale",
          cell: (it) => (it.stops.length ? `From and to ${it.stops.join(", ")}` : "All rides"),
        },
        { label: "Reason", cell: (it) => inLocalTime(it.reason, timeZone) },
      ],
      closures,
    ),
  );
}

/** One checkbox for each cause that is found or chosen. @param {Difference | null | undefined} difference @param {AcceptedCause[]} chosen */
export function acceptanceFields(difference, chosen) {
  const shown = ACCEPTANCES.filter(([it]) => difference?.closed?.[it] || chosen.includes(it));
  return shown.map(([cause, label]) =>
    checkbox(label, { name: `sell-${cause}`, checked: chosen.includes(cause) }),
  );
}

/** @param {Record<string, string>} values */
export function readAcceptances(values) {
  return ACCEPTANCES.map(([cause]) => cause).filter((cause) => values[`sell-${cause}`]);
}
