// A trip's passengers by boarding stop, to print or to check in from.

import { ApiError } from "../api/http.js";
import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { changeTexts } from "../checkout/seat-changes.js";
import { staffCommand } from "../console/api.js";
import { badge, consolePage, table } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { assign, fill, h, setText } from "../ui/dom.js";
import { button, form, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined, timeOfDay } from "../ui/format.js";
import { seatPhrase } from "../ui/seats.js";

/** @import { Show } from "../api/types.js" */
/** @typedef {import("#api").Schema<"ListedPassenger">} Passenger */

const INCOMPLETE =
  "The seat inventory could not be read. Places sold outside the shop and wheelchair marks are missing.";

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function passengerListPage({ id, org }) {
  const { show, passengers, complete } = await read(`/operator/boarding/${id}`);
  const progress = h("p", { role: "status" });
  const own = passengers.filter((passenger) => passenger.ticket_id);
  const showProgress = () => {
    const done = own.filter((passenger) => passenger.checked_in_at).length;
    const others = passengers.length - own.length;
    const rest = others > 0 ? ` ${count(others, "more place")} sold elsewhere.` : "";
    setText(progress, `${done} of ${count(own.length, "passenger")} checked in.${rest}`);
  };
  showProgress();
  const [timeZone] = show.time_zones;
  return consolePage(
    "Passenger list",
    {
      back: { label: show.title, href: `#/console/trips/${id}` },
      intro: joined(show.title, dateAndTime(show.starts_at, timeZone), show.venue),
      actions: [button("Print", () => print())],
    },
    !complete && h("p", "notice warning", INCOMPLETE),
    progress,
    ...(show.event_id
      ? [passengerTable("Visitors", show, passengers, showProgress)]
      : show.stops.map((_, index) => stopSection(show, index, passengers, showProgress))),
    h("small", {}, joined(org.name, `As of ${dateAndTime(new Date().toJSON(), timeZone)}`)),
  );
}

/** @param {Show} show @param {number} index @param {Passenger[]} all @param {() => void} onChange */
function stopSection(show, index, all, onChange) {
  const { name, departure, arrival } = show.stops[index];
  const boarding = all.filter(({ from_stop }) => from_stop === index);
  const alighting = all.filter(({ to_stop }) => to_stop === index).length;
  const aboard = all.filter((it) => it.from_stop <= index && index < it.to_stop).length;
  const goesOn = index < show.stops.length - 1;
  const counts = joined(
    index > 0 && `${alighting} alighting`,
    goesOn && `${boarding.length} boarding`,
    goesOn && `${aboard} on board`,
  );
  const title = joined(timeOfDay(departure ?? arrival, show.time_zones[index]), name);
  return h(
    "section",
    "boarding-stop",
    h("div", "spread", h("h2", {}, title), h("span", "muted", counts)),
    boarding.length > 0 && passengerTable(`Boarding at ${name}`, show, boarding, onChange),
  );
}

/** @param {string} label @param {Show} show @param {Passenger[]} rows @param {() => void} onChange */
function passengerTable(label, show, rows, onChange) {
  /** @param {Passenger} it */
  const destination = (it) => show.stops[it.to_stop]?.name;
  /** @param {Passenger} it */
  const name = (it) => h("bdi", {}, it.name || (it.ticket_id ? "No name" : "Sold elsewhere"));
  const element = table(
    label,
    [
      {
        label: "Name",
        cell: (it) => h("strong", {}, name(it), " ", it.wheelchair && badge("Wheelchair", "info")),
      },
      {
        label: "Place",
        cell: (it) => joined(it.seat_label ?? it.seat, it.zone, ...changeTexts(it.seat_changes)),
      },
      ...(show.event_id ? [] : [{ label: "To", cell: destination }]),
      { label: "Fare", cell: (it) => it.passenger && PASSENGER_LABELS[it.passenger] },
      { label: "Order", cell: (it) => it.reference && h("span", "reference", it.reference) },
      { label: "Check-in", cell: (it) => checkInCell(show, it, onChange) },
    ],
    rows,
    "No tickets are sold yet.",
  );
  return h("div", "passengers", element);
}

/** @param {Show} show @param {Passenger} passenger @param {() => void} onChange */
function checkInCell({ trip_id }, passenger, onChange) {
  const done = badge("Checked in", "success");
  if (passenger.checked_in_at) return done;
  const cell = h("div", { tabindex: -1 }, h("span", "tick-box"));
  /** @param {string} time @param {HTMLElement} result */
  const mark = (time, result) => {
    passenger.checked_in_at = time;
    fill(cell, result).focus();
    onChange();
  };
  const admit = () =>
    staffCommand(`/operator/check-ins/${passenger.ticket_id}`, { trip_id }).then(
      ({ data }) => mark(data.checked_in_at, done),
      (error) => {
        if (!(error instanceof ApiError && error.details.checked_in_at)) throw error;
        mark(error.details.checked_in_at, badge("Already used", "warning"));
      },
    );
  if (passenger.ticket_id) cell.append(form(admit, checkInButton(passenger)));
  return cell;
}

/** @param {Passenger} passenger */
export function checkInButton({ name, reference, seat, seat_label, zone }) {
  const label = `Check in ${name || reference}, ${seatPhrase({ seat, seat_label }) || zone}`;
  return assign(submitButton("Check in", "secondary"), { "aria-label": label });
}
