// The delay and reschedule dialogs. They apply only the plan that they show.

import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { checkbox, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button, field } from "../ui/form.js";
import { count, dateAndTime } from "../ui/format.js";
import { write } from "./api.js";
import { fromLocal, toLocal } from "./fields.js";
import { OverlapConsent } from "./overlap.js";

/** @import { Schema } from "#api" */
/** @import { Trip } from "./api.js" */

/** @typedef {Record<string, string>} Values */

const CALLS = /** @type {const} */ (["arrival", "departure"]);

/** @param {Trip} trip */
export function delayButton(trip) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/delay`);
  /** @param {Values} values */
  const request = ({ minutes, start, not_departed }) => ({
    minutes: Number(minutes),
    from_stop: parseInt(start),
    from_arrival: start.endsWith("arrival"),
    not_departed: Boolean(not_departed),
    if_names: trip.names_id,
  });
  return button("Report delay", () =>
    openPreviewDialog("Report delay", "Notify passengers", {
      fields: delayFields(trip),
      request,
      preview: (body) => staffQuery(`${path}/preview`, body),
      view: (plan) => retimingView(plan, changedTimes(trip, plan.stops)),
      apply: (body, { plan_id }) => write("POST", path, { ...body, plan_id }).then(reloadPage),
    }),
  );
}

/** @param {Trip} trip */
function delayFields({ stops, departed_stops }) {
  const calls = stops.flatMap(({ name }, index) => [
    { value: `${index} arrival`, label: `Arrival at ${name}` },
    { value: `${index} departure`, label: `Departure from ${name}` },
  ]);
  const hint = "Added to the present times. A negative number takes a delay back.";
  return [
    field("Minutes", { name: "minutes", type: "number", required: "" }, hint),
    select("Late from", { name: "start" }, calls.slice(1, -1)),
    departed_stops > 0 &&
      checkbox("The vehicle has not left this stop: reopen sales and refunds", {
        name: "not_departed",
      }),
  ];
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
