// The dialogs that correct how far a trip has come, and that end it early.

import { hasPassed } from "../api/clock.js";
import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { checkbox, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { count, dateAndTime, money } from "../ui/format.js";
import { write } from "./api.js";
import { openPlannedChange } from "./planned-change.js";
import { lastServed } from "./trip-progress.js";

/** @import { Schema } from "#api" */
/** @import { Trip } from "./api.js" */
/** @import { LiveTrip } from "./live-trip.js" */

/** @param {LiveTrip} live */
export function progressButton(live) {
  return button("Correct position", () => openProgress(live.trip));
}

/** @param {Trip} trip */
function openProgress(trip) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/progress`);
  const end = lastServed(trip);
  const reached = trip.stops
    .slice(0, end + 1)
    .map(({ name }, index) => (index === end ? `Has arrived at ${name}` : `Has left ${name}`));
  const options = ["Has not departed", ...reached].map((label, n) => ({ value: `${n}`, label }));
  // The times of the stops after an early end pass too.
  const present = Math.min(trip.departed_stops, end + 1);
  openPreviewDialog("Correct position", "Save position", {
    fields: [select("The vehicle", { name: "stops", value: `${present}` }, options)],
    request: (values) => ({ departed_stops: Number(values.stops), if_names: trip.names_id }),
    preview: (body) => staffQuery(`${path}/preview`, body),
    view: (plan, body) => progressView(trip, plan, present, body.departed_stops),
    apply: (body) => write("POST", path, body).then(reloadPage),
  });
}

/**
 * @param {Trip} trip
 * @param {Schema<"ProgressPlan">} plan
 * @param {number} present How many stops the trip has left.
 * @param {number} corrected
 */
function progressView(trip, { rides_over, refund }, present, corrected) {
  const boarding = trip.stops.slice(0, -1);
  const passed = boarding.slice(Math.min(present, corrected), Math.max(present, corrected));
  const names = passed.flatMap((stop) => (stop.no_boarding ? [] : stop.name)).join(", ");
  const bookings = count(rides_over, "booking");
  const lines = [
    names && corrected > present && `Sales, returns and exchanges end at ${names}.`,
    names &&
      corrected < present &&
      `Sales and refunds reopen at ${names}, until the next time in the timetable.`,
    rides_over > 0 && `The ride is over for ${bookings} of the shop.`,
    refund > 0 &&
      `The shop refunds ${money(refund, trip.currency)} at once. That cannot be undone.`,
    "Passengers get no message about the position. If the vehicle is late, report a delay as well.",
  ];
  return [
    corrected > present && earlyWarning(trip, corrected - 1),
    h("ul", {}, ...lines.map((line) => line && h("li", {}, line))),
    rides_over > 0 && checkbox(`Yes, count ${bookings} as travelled`, { required: "" }),
  ];
}

/** Nothing once the stop's time has passed. @param {Trip} trip @param {number} index */
function earlyWarning(trip, index) {
  const { arrival, departure } = trip.stops[index];
  const due = index === lastServed(trip) ? (arrival ?? departure) : (departure ?? arrival);
  if (!due || hasPassed(due)) return null;
  const time = dateAndTime(due, trip.time_zones[index]);
  return h("p", "notice warning", `This is ahead of the timetable, which has ${time}.`);
}

/** Nothing if the trip has no stop at which it could end. @param {LiveTrip} live */
export function earlyEndButton(live) {
  return possibleEnds(live.trip).length > 0 && button("End early", () => openEarlyEnd(live.trip));
}

/** @param {Trip} trip */
function possibleEnds({ stops }) {
  const served = [...stops.keys()].filter((index) => !stops[index].no_alighting);
  return served.slice(0, -1).filter((index) => index > 0);
}

/** @param {Trip} trip */
function openEarlyEnd(trip) {
  const ends = possibleEnds(trip);
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/end`);
  const options = ends.map((index) => ({ value: `${index}`, label: trip.stops[index].name }));
  const next = ends.find((index) => index >= trip.departed_stops) ?? ends.at(-1);
  const hint =
    "Passengers for later stops keep their seat and ticket up to here. " +
    "The shop refunds the rest of their ride afterwards. This cannot be undone here.";
  /** @param {Record<string, string>} values */
  const request = ({ last_stop }) => ({ last_stop: Number(last_stop), if_names: trip.names_id });
  openPlannedChange(
    "End early",
    "End and notify",
    {
      fields: [select("Last stop", { name: "last_stop", value: `${next}` }, options, hint)],
      request,
      preview: (body) => staffQuery(`${path}/preview`, body),
    },
    (body) => write("POST", path, body),
  );
}
