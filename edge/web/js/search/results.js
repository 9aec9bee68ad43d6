// Search results. A return journey is chosen in two steps, and the URL holds the first choice.

import { ApiError, hasCode, request } from "../api/http.js";
import { PASSENGER_LABELS, PASSENGER_PLURALS } from "../checkout/passengers.js";
import { rideQuery, tripText } from "../show/names.js";
import { Reservations } from "../show/reservations.js";
import { h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { labelled, linkButton } from "../ui/form.js";
import { LOCALE, count, dateAndTime, datePart } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { journeyForm, searchedParty } from "./form.js";
import { itineraryCard } from "./itinerary.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Itinerary } from "./itinerary.js" */

const DAY_MS = 86_400_000;
/** The names are those of the page's URL. */
const FILTERS = [
  {
    label: "Sort by",
    name: "sort",
    options: { "": "Departure", arrival: "Arrival", duration: "Travel time", price: "Price" },
  },
  {
    label: "Leaving",
    name: "time",
    options: {
      "": "Any time",
      "00:00-11:59": "Before noon",
      "12:00-17:59": "Afternoon",
      "18:00-23:59": "Evening",
    },
  },
  { label: "Changes", name: "max_changes", options: { "": "Up to one", 0: "Direct only" } },
  { label: "Show", name: "available", options: { "": "All trips", true: "With free seats" } },
];

/** @param {URLSearchParams} query @param {Record<string, string>} changes Empty values are removed. */
function linkTo(query, changes) {
  const merged = Object.entries({ ...Object.fromEntries(query), page: "", ...changes });
  return `#/search?${new URLSearchParams(merged.filter(([, value]) => value))}`;
}

/** The names of the URL's parameters that the present step searches by. @param {URLSearchParams} query */
function step(query) {
  const isReturn = query.has("outward") && query.has("return");
  const [from, to, date] = isReturn ? ["to", "from", "return"] : ["from", "to", "date"];
  return { isReturn, from, to, date };
}

/** @param {import("../router.js").PageContext} context */
export async function resultsPage({ query }) {
  const header = h("div", "container stack", h("h1", {}, "Choose your trip"), journeyForm(query));
  const content = query.get("from") && query.get("to") ? await results(query) : [];
  return h(
    "div",
    {},
    h("div", "hero compact", header),
    h("div", "container page medium stack", ...content),
  );
}

/** @param {URLSearchParams} query */
async function results(query) {
  const { isReturn, from, to, date } = step(query);
  let found;
  try {
    found = await pagedList(query, (page) =>
      request("GET", `/search?${apiQuery(query)}&page=${page}`),
    );
  } catch (error) {
    if (!(error instanceof ApiError && hasCode(error, "NOT_FOUND"))) {
      return [alertBox(describeError(error))];
    }
    const { suggestions = [] } = error.details;
    return [unknownStation(query, error.field === "from" ? from : to, suggestions)];
  }
  const kind = isReturn ? "Return: " : query.has("return") ? "Outward: " : "";
  const title = h("h2", {}, `${kind}${query.get(from)} → ${query.get(to)}`);
  const reservations = await reservationsOnFullTrips(found.rows);
  const cards = found.rows.map((itinerary) => card(itinerary, query, reservations));
  return [
    isReturn && chosenOutward(query),
    h("div", "spread", title, h("p", "muted nowrap", count(found.meta.total, "result"))),
    days(query, date),
    filters(query),
    cards.length > 0 && h("p", "muted", `Prices are for ${partyText(query)}.`),
    cards.length ? h("ul", "listings", ...cards) : nothingFound(),
    found.pager,
  ];
}

/** Such as "2 adults and 1 child". @param {URLSearchParams} query */
function partyText(query) {
  const party = searchedParty(query);
  const groups = [...new Set(party)].map((type) => {
    const { length } = party.filter((it) => it === type);
    const labels = length === 1 ? PASSENGER_LABELS : PASSENGER_PLURALS;
    return `${length} ${labels[type].toLowerCase()}`;
  });
  return new Intl.ListFormat(LOCALE).format(groups);
}

/** @param {Itinerary} itinerary */
function fullParts({ parts }) {
  return parts.filter(({ availability }) => availability === "sold_out");
}

/** @param {Itinerary[]} itineraries */
async function reservationsOnFullTrips(itineraries) {
  const shows = itineraries.flatMap(fullParts).map(({ show_id }) => show_id);
  return shows.length > 0 ? (await Reservations.load(...shows)).bookings : [];
}

/**
 * A trip whose last places the buyer holds leads to that reservation, and not to the waitlist.
 * @param {Itinerary} itinerary
 * @param {URLSearchParams} query
 * @param {Booking[]} reservations
 */
function card(itinerary, query, reservations) {
  const own = fullParts(itinerary).map(({ show_id, from, to }) =>
    reservations.find(
      (it) => it.show_id === show_id && it.from_stop < to.stop && it.to_stop > from.stop,
    ),
  );
  const reserved = own.every(Boolean) ? own[0] : undefined;
  if (!reserved) return itineraryCard(itinerary, action(itinerary, query), false);
  return itineraryCard(itinerary, linkButton("Checkout", `#/bookings/${reserved.id}`), true);
}

/** @param {URLSearchParams} query */
function apiQuery(query) {
  const { from, to, date } = step(query);
  const [after, before] = query.get("time")?.split("-") ?? [];
  const parameters = {
    from: query.get(from),
    to: query.get(to),
    date: query.get(date),
    departs_after: after,
    departs_before: before,
    max_changes: query.get("max_changes") ?? "1",
    per_page: "10",
    party: searchedParty(query).join(),
    sort: query.get("sort"),
    available: query.get("available"),
  };
  const given = Object.entries(parameters).filter(([, value]) => value);
  return new URLSearchParams(given.map(([name, value]) => [name, `${value}`]));
}

/** The button of a result, or why it has none. @param {Itinerary} itinerary @param {URLSearchParams} query */
function action({ parts, availability, departs_at, arrives_at, currency }, query) {
  const { isReturn } = step(query);
  const passengers = searchedParty(query).join();
  /** @param {Itinerary["parts"][0]} part */
  const stops = ({ names_id, from, to }) =>
    new URLSearchParams([...rideQuery(names_id, from.stop, to.stop), ["passengers", passengers]]);
  if (availability === "not_on_sale") return null;
  const full = parts.find((part) => part.availability === "sold_out");
  // A ride with a seat change cannot be part of a journey.
  const canSplit = full?.with_seat_changes && parts.length === 1 && !query.has("return");
  if (full && !canSplit) {
    return linkButton(
      "Join waitlist",
      `#/shows/${full.show_id}/waitlist?${stops(full)}`,
      "secondary",
    );
  }
  const trips = parts.map(({ show_id, names_id, from, to }) =>
    tripText(show_id, names_id, from.stop, to.stop),
  );
  if (query.has("return") && !isReturn) {
    const { from } = parts[0];
    const summary = `${parts[0].title}, ${dateAndTime(from.time, from.time_zone)}`;
    const choice = { outward: trips.join(","), summary, arrives: arrives_at, currency, time: "" };
    return linkButton("Select", linkTo(query, choice));
  }
  if (isReturn) {
    if (Date.parse(departs_at) < Date.parse(query.get("arrives") ?? "")) {
      return h("small", {}, "Leaves before you arrive");
    }
    if (currency !== query.get("currency")) return h("small", {}, "Sold in another currency");
    trips.unshift(...(query.get("outward") ?? "").split(","));
  }
  if (trips.length === 1)
    return linkButton("Select", `#/shows/${parts[0].show_id}?${stops(parts[0])}`);
  const journey = [...trips.map((trip) => ["trip", trip]), ["passengers", passengers]];
  return linkButton("Select", `#/journey?${new URLSearchParams(journey)}`);
}

/** @param {URLSearchParams} query */
function chosenOutward(query) {
  const href = linkTo(query, { outward: "", summary: "", arrives: "", currency: "" });
  const text = h("span", {}, h("strong", {}, "Outward: "), query.get("summary"));
  return h("p", "notice info spread", text, h("a", { href }, "Change"));
}

/** Links to the neighbouring days. @param {URLSearchParams} query @param {string} name */
function days(query, name) {
  const chosen = Date.parse(query.get(name) ?? "");
  if (!chosen) return null;
  const links = [-1, 0, 1].map((offset) => {
    const time = new Date(chosen + offset * DAY_MS).toISOString();
    const label = datePart(time, { weekday: "short", day: "numeric", month: "short" }, "UTC");
    const href = linkTo(query, { [name]: time.slice(0, 10) });
    return h("a", { href, "aria-current": offset === 0 && "date" }, label);
  });
  return h("nav", { class: "days", "aria-label": "Days" }, ...links);
}

/** @param {URLSearchParams} query */
function filters(query) {
  const fields = FILTERS.map(({ label, name, options }) => {
    const sorted = Object.entries(options).sort(([a], [b]) => Number(!!a) - Number(!!b));
    const choices = sorted.map(([value, text]) =>
      h("option", { value, selected: value === (query.get(name) ?? "") }, text),
    );
    const select = h("select", { name }, ...choices);
    select.addEventListener("change", () =>
      location.assign(linkTo(query, { [name]: select.value })),
    );
    return labelled(label, select);
  });
  return h("div", "search-filters", ...fields);
}

function nothingFound() {
  const advice = h("p", "muted", "Try another day, or fewer filters.");
  return h("div", "card stack centered", h("h3", {}, "No trips on this day"), advice);
}

/** @param {URLSearchParams} query @param {string} name @param {string[]} suggestions */
function unknownStation(query, name, suggestions) {
  const links = suggestions.map((station) =>
    linkButton(station, linkTo(query, { [name]: station }), "secondary"),
  );
  return h(
    "div",
    "card stack",
    h("h2", {}, links.length ? `Which station is “${query.get(name)}”?` : "Station not found"),
    links.length
      ? h("div", "station-choices", ...links)
      : h("p", "muted", `No upcoming trip stops at “${query.get(name)}”.`),
  );
}
