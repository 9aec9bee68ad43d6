// The dialogs that correct how far a trip has come, and that end it early.

import { staffQuery } from "../console/api.js";
import { openDialog, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { button, submitButton } from "../ui/form.js";
import { write } from "./api.js";
import { openPlannedChange } from "./planned-change.js";

/** @import { Trip } from "./api.js" */
/** @import { LiveTrip } from "./live-trip.js" */

/** @param {LiveTrip} live */
export function progressButton(live) {
  return button("Correct position", () => openProgress(live.trip));
}

/** @param {Trip} trip */
function openProgress({ id, stops, departed_stops, names_id }) {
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
  openDialog("Correct position", submitButton("Save position"), submit, [
    select("The vehicle", { name: "stops", value: `${departed_stops}` }, options, hint),
  ]);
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
