// The dialog that reserves new places in exchange for tickets.

import { hasCode } from "../api/http.js";
import { fieldRow, openDialog, select } from "../console/ui.js";
import { fill, h, setText } from "../ui/dom.js";
import { FormError, alertBox, describeError } from "../ui/errors.js";
import { labelled, submitButton } from "../ui/form.js";
import { count, dateAndTime, dayBounds, joined, money } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";
import { placeChoice } from "./place-choice.js";
import { passengerFields, readPassengers, stopFields } from "./ride-choice.js";
import { ticketChoice } from "./ticket-choice.js";
import { termsText } from "./ticket-terms.js";

/** @import { Booking, Passenger } from "../api/types.js" */
/** @import { Subject, TicketOptions } from "./agent.js" */
/** @import { PlaceChoice } from "./place-choice.js" */
/** @typedef {import("#api").Schema<"ExchangeAlternative">} Alternative */

const NO_RIDE = "Choose what to exchange the tickets to.";
const CANNOT_KEEP =
  "The present seats are not free for all of this ride. Choose others, or clear this box.";
const MORE_RIDES = "Only the next ones are listed. Enter a day to see later ones.";

/** @param {Subject} subject @param {(replacement: Booking) => unknown} done */
export async function openExchange(subject, done) {
  const { agent, booking } = subject;
  const choice = ticketChoice(subject, "exchange_refusal");
  const [area, problem] = [h("div", "stack place-choice"), alertBox()];
  /** @type {PlaceChoice | undefined} */
  let places;
  let loads = 0;

  /** @param {Alternative | undefined} ride */
  async function showPlaces(ride) {
    // Another search for a day keeps the seats that were chosen on the same ride.
    if (ride && ride.show_id === places?.selection.availability.show.id) return;
    const own = ++loads;
    places = undefined;
    fill(area);
    if (!ride) return;
    // The seats can be chosen before the tickets, so all tickets count.
    const loaded = await placeChoice(
      subject,
      ride,
      subject.options.tickets.length,
      "Or choose seats",
    );
    if (own !== loads) return;
    places = loaded;
    fill(area, ...placeFields(loaded, booking, types, problem));
  }

  const types = h("div", "stack");
  const showTypes = () =>
    fill(types, ...passengerFields(choice.chosen())).dispatchEvent(new Event("change"));
  choice.element.querySelector("fieldset")?.addEventListener("change", showTypes);
  showTypes();

  /** @param {Record<string, string>} values */
  async function submit(values) {
    const { zone, keep, from_stop, to_stop } = values;
    const tickets = choice.body();
    if (!places) throw new FormError(NO_RIDE, { field: "show_id" });
    const { show, source, map, namesId } = places.selection.availability;
    const seats = wantedSeats(choice.chosen(), places, Boolean(keep));
    // Seats for the whole ride come first, and the review shows any seat changes.
    const split_seats = map.zones.some((it) => it.name === zone && !it.general_admission);
    const wanted = seats.length > 0 ? { seats } : { zone, split_seats };
    const body = {
      ...tickets,
      ...wanted,
      ...(from_stop ? { from_stop: Number(from_stop), to_stop: Number(to_stop) } : {}),
      passengers: readPassengers(choice.chosen(), values),
      show_id: show.id,
      if_names: namesId,
      wheelchair: Boolean(source.wheelchair),
    };
    const options = { body, headers: places.headers };
    const { data } = await agent
      .request("POST", `${agent.root}/bookings/${booking.id}/exchanges`, options)
      .catch(places.refuse)
      .catch((error) => Promise.reject(keep ? whyNotKept(error) : error));
    await done(data);
  }

  openDialog("Exchange tickets", submitButton("Review exchange"), submit, [
    iconNote("refund", termsText(subject)),
    choice.element,
    await rideFields(subject, showPlaces, problem),
    problem,
    area,
  ]);
}

/** @param {unknown} cause The refusal of an exchange that keeps the seats. */
function whyNotKept(cause) {
  return hasCode(cause, "SEAT_TAKEN")
    ? new FormError(CANNOT_KEEP, { field: "keep", cause })
    : cause;
}

/**
 * Empty for the best available.
 * @param {TicketOptions[]} tickets
 * @param {PlaceChoice} places
 * @param {boolean} keepsSeats
 */
function wantedSeats(tickets, { selection }, keepsSeats) {
  const present = tickets.flatMap(({ ticket }) => ticket.seat ?? []);
  const seats = keepsSeats ? present : selection.choice.seats;
  if (seats.length === 0 || seats.length === tickets.length) return seats;
  const chosen = `${count(tickets.length, "ticket")} and ${count(seats.length, "seat")}`;
  const advice = "Choose one seat for each ticket, or none for the best available.";
  throw new Error(`You have chosen ${chosen}. ${advice}`);
}

/**
 * @param {Subject} subject
 * @param {(ride: Alternative | undefined) => Promise<void>} onChoose
 * @param {HTMLElement} problem
 */
async function rideFields({ agent, booking, options: { on_board } }, onChoose, problem) {
  const [day, list] = [h("input", { name: "day", type: "date" }), h("select", { name: "show_id" })];
  const more = h("small", { role: "status" });
  /** @type {Alternative[]} */
  let rides = [];
  const choose = () => onChoose(rides.find(({ show_id }) => show_id === list.value));

  async function search() {
    const typed = day.value;
    // A year that is still being typed is in the past.
    const isAhead = Date.parse(typed) > 0;
    const query = isAhead ? `starts_after=${dayBounds(typed, booking.time_zones[0])[0]}` : "";
    const { data, meta } = await agent.request(
      "GET",
      `${agent.root}/bookings/${booking.id}/alternatives?${query}`,
    );
    if (typed !== day.value) return;
    // The list has no trip that has left.
    const { show_id, title, from_stop, to_stop, departs_at, time_zones } = booking;
    const own = { show_id, title, from_stop, to_stop, departs_at, time_zone: time_zones[0] };
    const lacksOwn = on_board && data.every((it) => it.show_id !== show_id);
    rides = lacksOwn ? [own, ...data] : data;
    const options = rides.map(({ show_id, departs_at, time_zone, title }) => {
      const note = show_id === booking.show_id ? "as booked" : title !== booking.title && title;
      return h("option", { value: show_id }, joined(dateAndTime(departs_at, time_zone), note));
    });
    const chosen = list.value;
    fill(
      list,
      h("option", { value: "" }, rides.length ? "Choose…" : "Nothing is on sale"),
      ...options,
    );
    if (rides.some(({ show_id }) => show_id === chosen)) list.value = chosen;
    setText(more, meta.total > data.length || meta.total_capped ? MORE_RIDES : "");
    await choose();
  }

  /** @param {() => Promise<void>} action */
  const reporting = (action) => () =>
    action().then(
      () => fill(problem),
      (error) => fill(problem, describeError(error)),
    );
  day.addEventListener("change", reporting(search));
  list.addEventListener("change", reporting(choose));
  await search();
  const fields = fieldRow(
    labelled("On or after (optional)", day),
    labelled(booking.event_id ? "New show" : "New departure", list),
  );
  return h("div", {}, fields, more);
}

/**
 * @param {PlaceChoice} places
 * @param {Booking} booking
 * @param {HTMLElement} types The lists of passenger types.
 * @param {HTMLElement} problem
 */
function placeFields(places, booking, types, problem) {
  const zone = h("div");
  const showZones = () => {
    const chosen = zone.querySelector("select")?.value ?? booking.zone ?? "";
    const party = [...types.querySelectorAll("select")].map(
      (list) => /** @type {Passenger} */ (list.value),
    );
    fill(zone, zoneField(places, chosen, party));
  };
  // This replaces the handler for the ride that was chosen before.
  types.onchange = showZones;
  showZones();
  /** @param {Promise<unknown>} change */
  const showRide = (change) =>
    change.then(
      () => {
        fill(problem);
        showZones();
      },
      (error) => fill(problem, describeError(error)),
    );
  const isOwnShow = places.selection.availability.show.id === booking.show_id;
  const hasWholeSeats = booking.seat_changes.length === 0 && !booking.disruption?.tickets.length;
  const mayKeep = isOwnShow && booking.seats.length > 0 && hasWholeSeats;
  const keep = mayKeep && keepField(places, zone);
  return [stopFields(places, showRide), types, keep, zone, places.element];
}

/**
 * It excludes seats on the map and another zone, so the later choice ends the other.
 * @param {PlaceChoice} places
 * @param {HTMLElement} zone
 */
function keepField({ selection }, zone) {
  const input = h("input", { type: "checkbox", name: "keep", checked: true });
  input.addEventListener("change", () => input.checked && selection.clear());
  selection.subscribe(() => selection.size > 0 && (input.checked = false));
  zone.addEventListener("change", () => (input.checked = false));
  return h("label", "checkbox", input, "Keep the present seats");
}

/** @param {PlaceChoice} places @param {string} chosen @param {Passenger[]} party */
function zoneField({ selection: { availability } }, chosen, party) {
  const zones = availability.zonesForSale.map(({ name }) => {
    const [free, most] = [availability.free(name), availability.freeWithChanges(name)];
    const split = most > free && `${most} with a seat change`;
    return {
      value: name,
      label: joined(name, partyPrice(availability, name, party), `${free} left`, split),
    };
  });
  return select("Best available in", { name: "zone", value: chosen }, zones);
}

/**
 * An adult's price while no ticket is chosen.
 * @param {import("../show/availability.js").Availability} availability
 * @param {string} zone
 * @param {Passenger[]} party
 */
function partyPrice(availability, zone, party) {
  if (party.length === 0) return availability.priceText(zone);
  const tickets = party.map((passenger) => ({ zone, passenger }));
  if (!tickets.every((ticket) => availability.hasPrice(ticket))) return "not for this ticket type";
  const total = availability.partyPrices(tickets).reduce((sum, price) => sum + price, 0);
  const price = money(total, availability.show.currency);
  return party.length > 1 ? `${price} for ${count(party.length, "ticket")}` : price;
}
