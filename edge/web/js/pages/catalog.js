// The list of trips and events.

import { request } from "../api/http.js";
import { journeyForm } from "../search/form.js";
import { suggestStations } from "../search/station-field.js";
import { seasonLinks } from "../seasons/links.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { count, duration, money, timeOfDay } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";
import { dateTile, emptyList } from "../ui/layout.js";
import { pagedList } from "../ui/paged-list.js";

/** @import { Show } from "../api/types.js" */

/** @param {import("../router.js").PageContext} context */
export async function catalogPage({ query }) {
  const [{ rows: shows, meta, pager }, stations, seasons] = await Promise.all([
    pagedList(query, (page) => request("GET", `/shows?${filter(query)}&page=${page}`)),
    suggestStations(""),
    query.size === 0 && seasonLinks(),
  ]);
  const heading = h(
    "div",
    "spread",
    h("h2", {}, "Upcoming trips and events"),
    h("p", "muted", (meta.total_capped ? "At least " : "") + count(meta.total, "result")),
  );
  const results = shows.length
    ? [h("ul", "listings", ...shows.map(listing)), pager]
    : [emptyList("search", "No trips or events found", "Clear the search")];
  // A shop that sells only events has no stations to search between.
  const hasStations = stations.length > 0;
  const words = wordSearch(query, !hasStations);
  const header = hero(hasStations ? journeyForm(new URLSearchParams()) : words);
  const list = h("div", "container page stack", seasons, heading, hasStations && words, ...results);
  return h("div", {}, header, list);
}

/** @param {URLSearchParams} query */
function filter(query) {
  const { q = "", date = "" } = Object.fromEntries(query);
  const search = new URLSearchParams({ q, per_page: "10" });
  if (Date.parse(date) > 0) search.set("date", date);
  return search;
}

/** @param {URLSearchParams} query @param {boolean} isMain */
function wordSearch(query, isMain) {
  const search = form(
    (values) => location.assign(`#/?${new URLSearchParams(values)}`),
    field("Where to, or what to see?", {
      name: "q",
      type: "search",
      maxlength: 200,
      placeholder: "Stations, event or venue",
      value: query.get("q"),
    }),
    field("Date", { name: "date", type: "date", max: "2999-12-31", value: query.get("date") }),
    submitButton("Search", isMain ? "primary" : "secondary"),
  );
  return h(
    "div",
    { class: isMain ? "card search" : "search", role: "search", "aria-label": "Catalog" },
    search,
  );
}

/** @param {HTMLElement} search */
function hero(search) {
  const benefits = h(
    "div",
    "benefits",
    iconNote("ticket", "Pick your seat on a live map"),
    iconNote("clock", "Held for you while you pay"),
    iconNote("refund", "Refund terms shown before you pay"),
  );
  return h(
    "div",
    "hero",
    h("div", "container stack", h("h1", {}, "Find your seat"), search, benefits),
  );
}

/** @param {Show} show */
function listing(show) {
  const title = h(
    "div",
    "listing-title",
    h("h3", {}, h("a", { href: `#/shows/${show.id}` }, show.title)),
    h(
      "p",
      "muted",
      show.event_id ? "Event " : `${count(show.stops.length, "stop")} `,
      show.waiting_room_active && h("span", "badge warning", "Waiting room"),
    ),
  );
  const { min_price, currency } = show;
  const price = h(
    "p",
    "listing-price",
    min_price !== null && h("small", {}, "from "),
    min_price !== null && h("strong", {}, money(min_price, currency)),
  );
  const tile = dateTile(show.starts_at, show.time_zones[0]);
  return h("li", "card listing", tile, title, schedule(show), price);
}

/** A trip that starts later or ends early is listed with the stops that it serves. @param {Show} show */
function schedule({ event_id, venue, stops, time_zones, starts_at }) {
  /** @param {string | null} time @param {number} stop @param {string} [place] */
  const point = (time, stop, place = stops[stop].name) =>
    h("p", {}, h("strong", {}, timeOfDay(time, time_zones[stop])), place);
  if (event_id) return h("div", "listing-detail", point(starts_at, 0, venue));
  const first = stops.findIndex((stop) => !stop.no_boarding);
  const last = stops.findLastIndex((stop) => !stop.no_alighting);
  if (first < 0 || last <= first) return h("div", "listing-detail", "No ride is on sale");
  const [{ departure }, { arrival }] = [stops[first], stops[last]];
  return h(
    "div",
    "listing-detail journey",
    point(departure, first),
    h("small", {}, duration(departure, arrival) || "to"),
    point(arrival, last),
  );
}
