// A trip's passengers by boarding stop, to print or to check in from.

import { ApiError } from "../api/http.js";
import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { onTheWay, placeTitle } from "../checkout/stretches.js";
import { staffCommand } from "../console/api.js";
import { badge, consolePage, openDialog, table } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { holderLabel, holderNoun } from "../ui/audience.js";
import { assign, fill, h, setText } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, form, linkButton, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined, timeOfDay } from "../ui/format.js";
import { seatPhrase } from "../ui/seats.js";
import { undoButton } from "./undo.js";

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
    setText(progress, `${done} of ${count(own.length, holderNoun(show))} checked in.${rest}`);
  };
  showProgress();
  const cells = new CheckInCells(show, showProgress);
  const [timeZone] = show.time_zones;
  const scanner = `#/console/check-in?${new URLSearchParams({ trip: show.trip_id })}`;
  return consolePage(
    `${holderLabel(show)} list`,
    {
      back: { label: show.title, href: `#/console/trips/${id}` },
      intro: joined(show.title, dateAndTime(show.starts_at, timeZone), show.venue),
      actions: [linkButton("Scan tickets", scanner, "secondary"), button("Print", () => print())],
    },
    !complete && h("p", "notice warning", INCOMPLETE),
    progress,
    ...(show.event_id
      ? [passengerTable("Visitors", show, passengers, cells)]
      : show.stops.map((_, index) => stopSection(show, index, passengers, cells))),
    h("small", {}, joined(org.name, `As of ${dateAndTime(new Date().toJSON(), timeZone)}`)),
  );
}

/** @param {Show} show @param {number} index @param {Passenger[]} all @param {CheckInCells} cells */
function stopSection(show, index, all, cells) {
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
    boarding.length > 0 && passengerTable(`Boarding at ${name}`, show, boarding, cells),
  );
}

/** @param {string} label @param {Show} show @param {Passenger[]} rows @param {CheckInCells} cells */
function passengerTable(label, show, rows, cells) {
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
        cell: (it) => joined(listedPlace(it), ...onTheWay(it)),
      },
      ...(show.event_id ? [] : [{ label: "To", cell: destination }]),
      {
        label: show.event_id ? "Ticket" : "Fare",
        cell: (it) => it.passenger && PASSENGER_LABELS[it.passenger],
      },
      { label: "Order", cell: (it) => it.reference && h("span", "reference", it.reference) },
      { label: "Check-in", cell: (it) => cells.add(it) },
    ],
    rows,
    "No tickets are sold yet.",
  );
  return h("div", "passengers", element);
}

/** The list's column "Check-in". */
class CheckInCells {
  /** @type {Map<Passenger, HTMLElement>} */
  #cells = new Map();
  #show;
  #onChange;

  /** @param {Show} show @param {() => void} onChange */
  constructor(show, onChange) {
    this.#show = show;
    this.#onChange = onChange;
  }

  /** @param {Passenger} passenger */
  add(passenger) {
    this.#cells.set(passenger, h("div", { tabindex: -1 }));
    return this.#draw(passenger);
  }

  /** @param {Passenger} passenger @param {HTMLElement} [state] */
  #draw(passenger, state) {
    const cell = this.#cells.get(passenger) ?? h("div");
    const onUndone = () => {
      this.#set(passenger, null).focus();
      this.#refresh();
    };
    if (passenger.checked_in_at) return fill(cell, checkedIn(passenger, onUndone, state));
    const admit =
      passenger.ticket_id && form(() => this.#admit(passenger), checkInButton(passenger));
    return fill(cell, h("span", "tick-box"), admit);
  }

  /** @param {Passenger} passenger @param {string | null} time @param {HTMLElement} [state] */
  #set(passenger, time, state) {
    passenger.checked_in_at = time;
    this.#onChange();
    return this.#draw(passenger, state);
  }

  /** @param {Passenger} passenger @param {boolean} any_time Staff have confirmed a past ride. */
  async #admit(passenger, any_time = false) {
    const body = { trip_id: this.#show.trip_id, any_time };
    try {
      const { data } = await staffCommand(`/operator/check-ins/${passenger.ticket_id}`, body);
      this.#set(passenger, data.checked_in_at).focus();
      if (data.ticket.admits > 1) this.#refresh();
    } catch (error) {
      if (error instanceof ApiError && error.code === "RIDE_ENDED") {
        const admit = () => this.#admit(passenger, true);
        const reason = h("p", "muted", describeError(error));
        return openDialog("Already over", submitButton("Admit anyway"), admit, [reason]);
      }
      if (!(error instanceof ApiError && error.details.checked_in_at)) throw error;
      this.#set(passenger, error.details.checked_in_at, badge("Already used", "warning")).focus();
    }
  }

  /** The other tickets of a group's code change too. A failure leaves their rows as they are. */
  async #refresh() {
    const before = [...this.#cells.keys()].map((it) => ({ it, shown: it.checked_in_at }));
    const list = await read(`/operator/boarding/${this.#show.id}`).catch(() => null);
    const times = new Map(list?.passengers.map((it) => [it.ticket_id, it.checked_in_at]));
    for (const { it, shown } of before) {
      const time = times.get(it.ticket_id);
      // A row that staff have changed in the meantime is newer than the reply.
      if (time !== undefined && time !== shown && it.checked_in_at === shown) this.#set(it, time);
    }
  }
}

/** In a column of places, a seat needs no word before its name. @param {Passenger} it */
export function listedPlace(it) {
  return placeTitle({ ...it, seat_label: it.seat_label ?? it.seat });
}

/** @param {Passenger} passenger */
function whose({ name, reference, seat, seat_label, zone }) {
  return `${name || reference}, ${seatPhrase({ seat, seat_label }) || zone}`;
}

/** @param {Passenger} passenger */
export function checkInButton(passenger) {
  const label = `Check in ${whose(passenger)}`;
  return assign(submitButton("Check in", "secondary"), { "aria-label": label });
}

/** @param {Passenger} passenger @param {() => void} onUndone @param {HTMLElement} [state] */
export function checkedIn(passenger, onUndone, state = badge("Checked in", "success")) {
  const { ticket_id: id, checked_in_at } = passenger;
  const undo =
    id && checked_in_at && undoButton({ id, checked_in_at }, whose(passenger), onUndone, "Undo");
  return h("div", "checked-in", state, undo);
}
