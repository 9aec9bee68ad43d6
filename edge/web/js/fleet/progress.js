// The dialogs that correct how far a trip has come, and that end it early.

import { hasCode } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { openDialog, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, submitButton } from "../ui/form.js";
import { write } from "./api.js";
import { planView } from "./swap-plan.js";

/** @import { Trip } from "./api.js" */

/** @param {Trip} trip */
export function progressButton({ id, stops, departed_stops, names_id }) {
  const reached = stops.map(({ name }, index) =>
    index === stops.length - 1 ? `Has arrived at ${name}` : `Has left ${name}`,
  );
  const options = ["Has not departed", ...reached].map((label, n) => ({ value: `${n}`, label }));
  const hint =
    "An earlier position reopens sales and refunds, until the next time in the timetable. " +
    "Report a delay as well, so that passengers are told.";
  /** @param {Record<string, string>} values */
  const submit = (values) => {
    const body = { departed_stops: Number(values.stops), if_names: names_id };
    return write("POST", `/catalog/trips/${id}/progress`, body).then(reloadPage);
  };
  return button("Correct position", () =>
    openDialog("Correct position", submitButton("Save position"), submit, [
      select("The vehicle", { name: "stops", value: `${departed_stops}` }, options, hint),
    ]),
  );
}

/** Nothing if the trip has no stop at which it could end. @param {Trip} trip */
export function earlyEndButton(trip) {
  const served = [...trip.stops.keys()].filter((index) => !trip.stops[index].no_alighting);
  const ends = served.slice(0, -1).filter((index) => index > 0);
  return ends.length > 0 && button("End early", () => openEarlyEnd(trip, ends));
}

/** It applies only the plan that it shows. @param {Trip} trip @param {number[]} ends */
function openEarlyEnd(trip, ends) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/end`);
  const options = ends.map((index) => ({ value: `${index}`, label: trip.stops[index].name }));
  const next = ends.find((index) => index >= trip.departed_stops) ?? ends.at(-1);
  const hint =
    "Passengers for later stops keep their seat and ticket up to here. " +
    "Their orders are listed under Payments, where you decide on a refund. " +
    "This cannot be undone here.";
  const field = select("Last stop", { name: "last_stop", value: `${next}` }, options, hint);
  const choice = field.getElementsByTagName("select")[0];
  const outcome = h("div", { class: "stack", role: "status" });
  const confirm = submitButton("End and notify");
  const request = () => ({ last_stop: Number(choice.value), if_names: trip.names_id });
  /** @type {string | null | undefined} */
  let planId;
  let previews = 0;
  const preview = async () => {
    const own = ++previews;
    confirm.disabled = true;
    try {
      const { data } = await staffRequest("POST", `${path}/preview`, { body: request() });
      if (own !== previews) return;
      planId = data.plan_id;
      fill(outcome, ...planView(data));
      confirm.disabled = false;
    } catch (error) {
      if (own === previews) fill(outcome, h("p", "notice danger", describeError(error)));
    }
  };
  /** @param {Record<string, string>} values */
  const submit = async ({ force }) => {
    try {
      await write("POST", path, { ...request(), force: Boolean(force), plan_id: planId });
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH") && !hasCode(error, "BOOKINGS_AFFECTED")) throw error;
      await preview();
      throw new Error("The bookings have changed. Check the new plan, then confirm again.", {
        cause: error,
      });
    }
    reloadPage();
  };
  choice.addEventListener("change", preview);
  openDialog("End early", confirm, submit, [field, outcome]);
  preview();
}
