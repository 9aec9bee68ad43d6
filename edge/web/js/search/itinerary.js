// One search result: a direct trip or a connection.

import { h } from "../ui/dom.js";
import { count, duration, joined, money, timeOfDay } from "../ui/format.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"ItineraryCall">} Call */
/** @typedef {Schema<"ItineraryPart">} Part */
/** @typedef {Schema<"Itinerary">} Itinerary */

const FEW_SEATS = 5;

/**
 * @param {Itinerary} itinerary
 * @param {HTMLElement | null} action
 * @param {boolean} isReserved The buyer holds the places that it lacks.
 */
export function itineraryCard(itinerary, action, isReserved) {
  const { parts, departs_at, arrives_at, party_price, currency } = itinerary;
  const [from, to] = [parts[0].from, parts[parts.length - 1].to];
  const changes = parts.length === 1 ? "Direct" : count(parts.length - 1, "change");
  const times = h(
    "div",
    "listing-detail journey",
    point(from, from),
    h("small", {}, duration(departs_at, arrives_at), h("span", "changes", changes)),
    point(to, from),
  );
  const stock = isReserved ? h("span", "badge info", "Reserved for you") : seats(itinerary);
  const offer = h(
    "div",
    "itinerary-offer",
    h("p", "listing-price", h("strong", {}, money(party_price, currency)), stock),
    action,
  );
  return h("li", "card itinerary", times, h("ul", "rides", ...rides(parts)), offer);
}

/** Marks a later day, and a time zone that differs from the start. @param {Call} call @param {Call} start */
function point(call, start) {
  const [day, startDay] = [call, start].map(({ local_time }) =>
    Date.parse(local_time.slice(0, 10)),
  );
  const days = (day - startDay) / 86_400_000;
  const offset = call.local_time.slice(19);
  const note = joined(
    days > 0 && `+${count(days, "day")}`,
    offset !== start.local_time.slice(19) && `UTC${offset}`,
  );
  const time = h("time", { datetime: call.local_time }, timeOfDay(call.time, call.time_zone));
  return h("p", {}, h("strong", {}, time, note && h("small", {}, ` ${note}`)), call.name);
}

/** @param {Part[]} parts */
function rides(parts) {
  return parts.flatMap(({ title, operator, from }, index) => {
    const ride = h("li", {}, h("strong", {}, title), operator && ` · ${operator}`);
    if (index === 0) return [ride];
    const { to } = parts[index - 1];
    const times = `${timeOfDay(to.time, to.time_zone)} – ${timeOfDay(from.time, from.time_zone)}`;
    const text = `Change at ${from.name}, ${times} (${duration(to.time, from.time)})`;
    return [h("li", "muted", text), ride];
  });
}

/** @param {Itinerary} itinerary */
function seats({ availability, free, parts }) {
  if (availability === "not_on_sale") return h("span", "badge neutral", "Not on sale");
  if (parts.length === 1 && parts[0].with_seat_changes)
    return h("span", "badge warning", "With a seat change");
  if (availability === "sold_out") {
    return h("span", "badge danger", free ? "Too few seats" : "Sold out");
  }
  if (free === null) return null;
  return h(
    "span",
    `badge ${free <= FEW_SEATS ? "warning" : "success"}`,
    `${count(free, "seat")} free`,
  );
}
