// The delay and reschedule dialogs. They apply only the plan that they show.

import { hasCode } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { checkbox, openDialog, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, field, submitButton } from "../ui/form.js";
import { count, dateAndTime } from "../ui/format.js";
import { write } from "./api.js";
import { fromLocal, toLocal } from "./fields.js";
import { OverlapConsent } from "./overlap.js";

/** @import { Schema } from "#api" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Trip } from "./api.js" */

/** @typedef {Record<string, string>} Values */
/**
 * @typedef {object} Retiming
 * @property {Child[]} fields
 * @property {(values: Values) => Promise<{plan: Schema<"SwapPlan">, lines: string[]}>} preview
 * @property {(values: Values, planId: string | null | undefined) => Promise<unknown>} apply
 */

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
    openRetiming("Report delay", "Notify passengers", {
      fields: delayFields(trip),
      async preview(values) {
        const { data } = await staffRequest("POST", `${path}/preview`, { body: request(values) });
        return { plan: data, lines: changedTimes(trip, data.stops) };
      },
      apply: (values, plan_id) => write("POST", path, { ...request(values), plan_id }),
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
  /** @param {Values} values */
  const request = ({ starts_at }) => ({ starts_at: fromLocal(starts_at, zone) });
  const value = trip.starts_at && toLocal(trip.starts_at, zone);
  const start = { name: "starts_at", type: "datetime-local", required: "", value };
  const overlap = new OverlapConsent();
  return button("Reschedule", () =>
    openRetiming("Reschedule", "Notify ticket holders", {
      fields: [field("New start", start, zone), overlap.element],
      async preview(values) {
        // An overlap is asked about when the change is applied.
        const body = { ...request(values), if_hall_free: false };
        const { data } = await staffRequest("POST", `${path}/preview`, { body });
        const [before, after] = [trip, body].map((it) => dateAndTime(it.starts_at, zone));
        return { plan: data, lines: [`Starts ${after} (was ${before})`] };
      },
      apply: (values, plan_id) =>
        write("PUT", path, { ...request(values), plan_id, if_hall_free: overlap.isMissing }).catch(
          overlap.ask,
        ),
    }),
  );
}

/** @param {string} title @param {string} action @param {Retiming} retiming */
function openRetiming(title, action, { fields, preview, apply }) {
  const [confirm, outcome] = [submitButton(action), h("div", { class: "stack", role: "status" })];
  /** @type {string | null | undefined} */
  let planId;
  let previews = 0;
  const refresh = async () => {
    const own = ++previews;
    confirm.disabled = true;
    if (!confirm.form?.checkValidity()) return void fill(outcome);
    try {
      const values = /** @type {Values} */ (Object.fromEntries(new FormData(confirm.form)));
      const { plan, lines } = await preview(values);
      if (own !== previews) return;
      planId = plan.plan_id;
      const summary =
        planId && h("p", "notice info", `New times for ${count(plan.retimed, "booking")}.`);
      fill(outcome, summary, h("ul", {}, ...lines.map((line) => h("li", {}, line))));
      confirm.disabled = false;
    } catch (error) {
      if (own === previews) fill(outcome, h("p", "notice danger", describeError(error)));
    }
  };
  /** @param {Values} values */
  const submit = async (values) => {
    try {
      await apply(values, planId);
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH")) throw error;
      await refresh();
      throw new Error(
        "The bookings or times have changed. Check the new plan, then confirm again.",
        { cause: error },
      );
    }
    reloadPage();
  };
  confirm.disabled = true;
  openDialog(title, confirm, submit, [...fields, outcome]);
  confirm.form?.addEventListener("input", refresh);
}
