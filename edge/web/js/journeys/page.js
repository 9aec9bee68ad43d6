// Several trips as one order: passengers, a zone on each trip, and the total.

import { ApiError, hasCode } from "../api/http.js";
import { queueLink } from "../api/queue.js";
import { currentUser, forgetChange } from "../api/session.js";
import { findOwnOrder, noteOrder, ownOrderPage } from "../checkout/own-order.js";
import { PASSENGER_LABELS, offeredTypes } from "../checkout/passengers.js";
import { rememberQuote } from "../checkout/quoted.js";
import { notFoundPage } from "../pages/error.js";
import { reloadPage, signInLink } from "../router.js";
import { NAMES_CHANGED } from "../show/names.js";
import { Reservations } from "../show/reservations.js";
import { assign, fill, h, setText } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { form, linkButton, submitButton } from "../ui/form.js";
import { count, dateAndTime, duration, joined, money } from "../ui/format.js";
import { iconButton, iconNote } from "../ui/icons.js";
import { backLink, statusCard } from "../ui/layout.js";
import { Plan, linkedTrips } from "./plan.js";

/** @import { Part } from "./plan.js" */

/** A longer stay is not a change between trips. */
const MAX_CHANGE_MS = 6 * 3_600_000;
const FEW_PLACES = 10;

/** @param {import("../router.js").PageContext} context */
export async function journeyPage({ query, signal }) {
  const linked = linkedTrips(query);
  if (!linked) return notFoundPage();
  const shows = linked.map(({ id }) => id);
  const reservations = await Reservations.load(...shows);
  const order = await findOwnOrder(query, reservations.onAllShows);
  if (order) {
    forgetChange("/journeys", shows.join());
    return ownOrderPage("Your journey", order, signal);
  }
  const plan = await Plan.load(linked, query);
  if (!plan) return outdatedPage();
  reservations.watch(plan, signal);
  const trips = plan.parts.flatMap((part, index) => [
    index > 0 && changeNote(plan.parts[index - 1], part),
    tripCard(plan, part, index),
  ]);
  const intro =
    plan.parts.length > 1
      ? "We reserve the best available seats on all trips at once, and you pay once."
      : "We reserve the best available seats.";
  return h(
    "div",
    "container page medium stack",
    backLink("All trips and events", "#/"),
    h("div", {}, h("h1", {}, "Your journey"), h("p", "muted", intro)),
    ...reservations.notices(signal),
    h(
      "div",
      "show",
      h("div", "stack", ...trips),
      h("div", "stack sidebar", passengerCard(plan), summary(plan, signal)),
    ),
  );
}

function outdatedPage() {
  const text =
    "A trip has other seats or stops than you chose, or is no longer on sale. Nothing was reserved.";
  const card = statusCard(
    "alert",
    "Your journey has changed",
    text,
    linkButton("Search again", "#/"),
  );
  return h("div", "container page narrow", card);
}

/** @param {Part} part */
function route({ show, from, to }) {
  return `${show.stops[from].name} → ${show.stops[to].name}`;
}

/** @param {Part} previous @param {Part} next */
function changeNote(previous, next) {
  const [{ arrival }, { departure, name }] = [
    previous.show.stops[previous.to],
    next.show.stops[next.from],
  ];
  const wait = Date.parse(departure ?? "") - Date.parse(arrival ?? "");
  if (!(wait >= 0 && wait <= MAX_CHANGE_MS)) return null;
  return h("div", "change muted", iconNote("clock", `${duration(arrival, departure)} at ${name}`));
}

/** @param {Plan} plan @param {Part} part @param {number} index */
function tripCard(plan, part, index) {
  const { show, from, to } = part;
  const [{ departure }, { arrival }] = [show.stops[from], show.stops[to]];
  const times = [
    ["Departs", dateAndTime(departure, show.time_zones[from])],
    ["Arrives", dateAndTime(arrival, show.time_zones[to])],
  ].map(([term, time]) => time && h("div", {}, h("dt", {}, term), h("dd", {}, time)));
  const zones = part.fares.map(({ zone }) => zoneOption(plan, part, zone, index));
  return h(
    "section",
    "card stack",
    h(
      "div",
      {},
      h("small", {}, joined(`Trip ${index + 1}`, show.title, duration(departure, arrival))),
      h("h2", {}, route(part)),
    ),
    times.some(Boolean) && h("dl", "journey-times", ...times),
    h(
      "div",
      { class: "zone-options", role: "radiogroup", "aria-label": `Zone on trip ${index + 1}` },
      ...zones,
    ),
  );
}

/** @param {Plan} plan @param {Part} part @param {string} zone @param {number} index */
function zoneOption(plan, part, zone, index) {
  const onchange = () => plan.setZone(part, zone);
  const input = h("input", { type: "radio", name: `zone-${index}`, onchange });
  const [stock, price] = [h("small"), h("strong")];
  plan.subscribe(() => {
    const fare = part.fares.find((it) => it.zone === zone);
    const available = fare?.available ?? 0;
    const hasPrices = fare !== undefined && plan.hasPrices(fare);
    input.disabled = !hasPrices || available < plan.passengers.length;
    input.checked = !input.disabled && part.zone === zone;
    const few = available < FEW_PLACES ? `${available} left` : "";
    setText(stock, available ? few : "Sold out");
    setText(price, hasPrices ? money(plan.price(part, zone), part.show.currency) : "Not for sale");
  });
  return h("label", "zone-option", input, h("span", {}, zone, " ", stock), price);
}

/** @param {Plan} plan */
function passengerCard(plan) {
  const fares = plan.parts.flatMap((part) => part.fares);
  const rows = offeredTypes(fares, plan.passengers).map((type) => {
    const [label, number] = [PASSENGER_LABELS[type], h("span")];
    const fewer = iconButton("minus", `Remove: ${label}`, () => plan.changePassengers(type, -1));
    const more = iconButton("plus", `Add: ${label}`, () => plan.changePassengers(type, 1));
    plan.subscribe(() => {
      setText(number, `${plan.countOf(type)}`);
      // A natively disabled button would lose the keyboard focus.
      assign(fewer, { "aria-disabled": !plan.canChange(type, -1) });
      assign(more, { "aria-disabled": !plan.canChange(type, 1) });
    });
    return h("li", "spread", label, h("div", "stepper", fewer, number, more));
  });
  return h(
    "section",
    "card stack journey-party",
    h("h2", {}, "Passengers"),
    h("ul", "stack", ...rows),
  );
}

/** @param {Plan} plan @param {AbortSignal} signal */
function summary(plan, signal) {
  const notice = h("p", { class: "notice warning", role: "status" });
  const [items, size, total] = [h("ul", "line-items"), h("span"), h("strong")];
  const submit = submitButton("Reserve");
  const totalLine = h("p", { class: "spread total", role: "status" }, size, total);
  plan.subscribe(() => {
    const lines = plan.parts.map((part) => {
      const isPriced = part.fares.some((it) => it.zone === part.zone && plan.hasPrices(it));
      const price = isPriced && money(plan.price(part, part.zone), part.show.currency);
      return h("li", "spread", h("span", {}, route(part)), h("span", {}, price));
    });
    fill(items, ...lines);
    setText(notice, plan.obstacle);
    setText(size, count(plan.passengers.length, "passenger"));
    setText(total, plan.obstacle ? "" : money(plan.total, plan.currency));
    submit.disabled = plan.obstacle !== "";
  });
  return h(
    "section",
    { class: "card stack summary", "aria-label": "Your selection" },
    h("h2", {}, "Your selection"),
    notice,
    items,
    form(() => reserve(plan, signal), h("div", "stack summary-action", totalLine, submit)),
  );
}

/** @param {Plan} plan @param {AbortSignal} signal */
async function reserve(plan, signal) {
  if (!currentUser()) return location.assign(signInLink());
  const quoted = plan.total;
  try {
    const { id } = await plan.reserve();
    rememberQuote(id, quoted);
    noteOrder(id, signal);
    if (!signal.aborted) location.assign(`#/bookings/${id}`);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (hasCode(error, NAMES_CHANGED) && !signal.aborted) reloadPage();
    const { show_id, trip } = error.details;
    if (hasCode(error, "QUEUE_REQUIRED") && show_id) {
      return location.assign(queueLink(show_id, plan.passengers.length));
    }
    if (trip === undefined || error.outcomeUnknown) throw error;
    const reason = error.field?.startsWith("trips[")
      ? "It repeats an earlier trip, or departs before the previous one arrives."
      : describeError(error);
    throw new Error(`Trip ${trip + 1}: ${reason} Nothing was reserved.`, { cause: error });
  }
}
