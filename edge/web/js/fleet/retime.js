// The delay and reschedule dialogs. They apply only the plan that they show.

import { hasPassed } from "../api/clock.js";
import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button, field } from "../ui/form.js";
import { count, dateAndTime } from "../ui/format.js";
import { write } from "./api.js";
import { fromLocal, toLocal } from "./fields.js";
import { OverlapConsent } from "./overlap.js";
import { isServed } from "./trip-progress.js";

/** @import { Schema } from "#api" */
/** @import { Trip } from "./api.js" */
/** @import { LiveTrip } from "./live-trip.js" */

/** @typedef {Record<string, string>} Values */

const CALLS = /** @type {const} */ (["arrival", "departure"]);

/** @param {LiveTrip} live */
export function delayButton(live) {
  return button("Report delay", () => openDelay(live.trip));
}

/** @param {Trip} trip */
function openDelay(trip) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/delay`);
  /** @param {Values} values */
  const request = ({ minutes, start }) => ({
    minutes: Number(minutes),
    from_stop: parseInt(start),
    from_arrival: start.endsWith("arrival"),
    // The choice of a stop that counts as left says that the vehicle has not left it.
    not_departed: parseInt(start) < trip.departed_stops,
    if_names: trip.names_id,
  });
  const hint = "Added to the present times. A negative number takes a delay back.";
  openPreviewDialog("Report delay", "Notify passengers", {
    fields: [
      field("Minutes", { name: "minutes", type: "number", required: "" }, hint),
      startField(trip),
    ],
    request,
    preview: (body) => staffQuery(`${path}/preview`, body),
    view: (plan, { not_departed, from_stop }) => [
      not_departed && h("p", "notice warning", reopening(trip.stops[from_stop].name)),
      ...retimingView(plan, changedTimes(trip, plan.stops)),
    ],
    apply: (body, { plan_id }) => write("POST", path, { ...body, plan_id }).then(reloadPage),
  });
}

/** @param {string} stop */
function reopening(stop) {
  return `${stop} counts as left. This changes its past times, and reopens sales and refunds there if the new departure is still to come.`;
}

/** Offers every arrival and departure, and begins at the next one. @param {Trip} trip */
function startField(trip) {
  const served = [...trip.stops.entries()].filter(([, stop]) => isServed(stop));
  const calls = served.flatMap(([index, { name, arrival, departure }]) => {
    const isLeft = index < trip.departed_stops;
    // If both times have passed and the stop is not left, the vehicle is overdue.
    const isAtStop = hasPassed(arrival) && departure !== null && !hasPassed(departure);
    return [
      { value: `${index} arrival`, label: `Arrival at ${name}`, isPast: isLeft || isAtStop },
      { value: `${index} departure`, label: `Departure from ${name}`, isPast: isLeft },
    ];
  });
  // The first stop has no arrival, and the last no departure.
  const offered = calls.slice(1, -1);
  const next = offered.find(({ isPast }) => !isPast);
  const options = offered.map(({ value, label, isPast }) => ({
    value,
    label: isPast ? `${label} (past)` : label,
  }));
  if (!next) options.unshift({ value: "", label: "Choose" });
  return select("Late from", { name: "start", value: next?.value, required: "" }, options);
}

/** @param {Trip} trip @param {Trip["stops"]} stops */
function changedTimes(trip, stops) {
  return stops.flatMap((stop, index) =>
    CALLS.filter((call) => stop[call] !== trip.stops[index]?.[call]).map(
      (call) => `${stop.name}, ${call}: ${dateAndTime(stop[call], trip.time_zones[index])}`,
    ),
  );
}

/** @param {Trip} trip */
export function rescheduleButton(trip) {
  const [path, zone] = [/** @type {const} */ (`/catalog/trips/${trip.id}`), trip.time_zones[0]];
  const value = trip.starts_at && toLocal(trip.starts_at, zone);
  /** @param {Values} values */
  const request = ({ starts_at }) =>
    starts_at === value ? null : { starts_at: fromLocal(starts_at, zone) };
  const start = { name: "starts_at", type: "datetime-local", required: "", value };
  const overlap = new OverlapConsent();
  return button("Reschedule", () =>
    openPreviewDialog("Reschedule", "Notify ticket holders", {
      fields: [field("New start", start, zone), overlap.element],
      request,
      // An overlap is asked about when the change is applied.
      preview: (body) => staffQuery(`${path}/preview`, { ...body, if_hall_free: false }),
      view(plan, body) {
        const [before, after] = [trip, body].map((it) => dateAndTime(it.starts_at, zone));
        return retimingView(plan, [`Starts ${after} (was ${before})`]);
      },
      apply: (body, { plan_id }) =>
        write("PUT", path, { ...body, plan_id, if_hall_free: overlap.isMissing })
          .catch(overlap.ask)
          .then(reloadPage),
    }),
  );
}

/** @param {Schema<"SwapPlan">} plan @param {string[]} lines */
function retimingView({ plan_id, retimed }, lines) {
  return [
    plan_id && h("p", "notice info", `New times for ${count(retimed, "booking")}.`),
    h("ul", {}, ...lines.map((line) => h("li", {}, line))),
  ];
}
