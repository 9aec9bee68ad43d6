// A season: its remaining dates, and the places that are free on all of them.

import { policyNotes } from "../after-sale/policy.js";
import { ApiError, ignoring, request } from "../api/http.js";
import { queueLink, queuePlace } from "../api/queue.js";
import { currentUser, userRequest } from "../api/session.js";
import { findOwnOrder, ownOrderPage } from "../checkout/own-order.js";
import { Availability } from "../show/availability.js";
import { Reservations } from "../show/reservations.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection, forgetAttempt } from "../show/selection.js";
import { generalSale } from "../show/source.js";
import { selectionSummary } from "../show/summary.js";
import { zoneList } from "../show/zones.js";
import { h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { backLink, statusCard } from "../ui/layout.js";

/** @typedef {import("#api").Schema<"Season">} Season */
/** @typedef {import("../api/types.js").ZoneFares["prices"]} Prices */

const PAUSED =
  "Season tickets are not on sale at present, because the seating of a date has changed. " +
  "You can still buy tickets for single dates.";

/** @param {import("../router.js").PageContext} context */
export async function seasonPage({ id, query, signal }) {
  const season = (await request("GET", `/season-tickets/${id}`)).data;
  const queued = season.shows.filter((it) => it.waiting_room_active);
  const places = currentUser() ? await Promise.all(queued.map((it) => queuePlace(it.id))) : [];
  const passes = places.map((place) => place?.queue_token);
  // Each waiting room needs its own pass. The summary leads to the first that is missing.
  const missing = queued.find((_, index) => !passes[index]);
  const show = missing ?? queued.at(0) ?? season.shows.at(0);
  if (!show) return offSale(season, "This season is no longer on sale.");
  const reservations = await Reservations.load(show.id);
  const reserved = reservations.bookings.find((it) => it.season_title === season.title);
  const order = await findOwnOrder(query, reserved);
  if (order) {
    forgetAttempt(show.id, `/season-tickets/${id}/reserve`, `season.${id}`);
    return ownOrderPage(season.title, order, signal);
  }
  if (season.pause) return offSale(season, PAUSED);
  const legs = { from_stop: 0, to_stop: show.stops.length - 1 };
  // The cluster knows of a new layout before the shop does.
  const availability = await Availability.load(show, legs, seasonSource(season)).catch(
    ignoring("NOT_SUPPORTED"),
  );
  if (!availability) return offSale(season, PAUSED);
  const selection = new SeasonSelection(availability, id);
  const fixed = () => reservations.fixedSeats(legs);
  reservations.watch(selection, signal);
  const seated = availability.map.seats.length > 0;
  const dates = h("span", "badge neutral", count(season.shows.length, "date"));
  const texts = { legend_taken: "Taken on at least one date", state_sold: "taken on a date" };
  const pass = missing ? null : passes.join(",");
  const summary = selectionSummary(selection, pass, signal);
  return h(
    "div",
    "container page stack",
    backLink("All trips and events", "#/"),
    h("div", {}, h("h1", {}, season.title), h("p", "muted", intro(season))),
    queued.length > 1 &&
      h("p", "notice info", `${queued.length} dates have a waiting room. You queue for each.`),
    season.shows.some((it) => it.refund_policy) && policyNotes(season.shows),
    ...reservations.notices(signal),
    h(
      "div",
      "show",
      h(
        "div",
        "stack",
        seated ? seatPicker(selection, dates, { texts, fixed }) : zoneList(selection),
        dateList(season),
      ),
      h("div", "stack sidebar", seated && zoneList(selection), summary),
    ),
  );
}

/** @param {Season} season @param {string} text */
function offSale({ title }, text) {
  const back = linkButton("All trips and events", "#/");
  return h("div", "container page narrow", statusCard("ticket", title, text, back));
}

/** @param {Season} season */
function intro({ shows, dates, prorated_returns }) {
  const which =
    shows.length < dates ? `the remaining ${shows.length} of ${dates} dates` : `all ${dates} dates`;
  const returns = prorated_returns
    ? "If you return single dates, the refund is their share of the price."
    : "If you return single dates, those you keep cost their single prices and the rest is refunded.";
  return `One price for the same place on ${which}. You get a ticket for each date. ${returns}`;
}

/** @param {Season} season */
function dateList({ shows }) {
  const rows = shows.map(({ title, venue, starts_at, time_zones }) =>
    h(
      "li",
      "spread wrap",
      h("strong", {}, dateAndTime(starts_at, time_zones[0])),
      h("span", "muted", joined(title, venue)),
    ),
  );
  return h("section", "card stack", h("h2", {}, "Dates"), h("ul", "stack", ...rows));
}

/**
 * The seat map of one date, without the places that any other date lacks.
 * @param {Season} season
 * @returns {import("../show/source.js").Source}
 */
function seasonSource({ id, prices, names_id }) {
  return {
    namesId: names_id,
    async map(show, legs, version) {
      const [map, { data }] = await Promise.all([
        generalSale(false).map(show, legs, version),
        request("GET", `/season-tickets/${id}/availability`),
      ]);
      const freeSeats = new Set(data.free_seats);
      const seats = map.seats.map((it) => (freeSeats.has(it.name) ? it : { ...it, state: "sold" }));
      const zones = map.zones.map((zone) => {
        const available = data.zones.find((it) => it.zone === zone.name)?.available ?? 0;
        return { ...zone, totals: { ...zone.totals, free: Math.min(available, zone.totals.free) } };
      });
      const free = zones.reduce((sum, zone) => sum + zone.totals.free, 0);
      return { ...map, seats, zones, totals: { ...map.totals, free } };
    },
    fares: async () =>
      prices.map(({ zone, amount }) => ({
        zone,
        available: 0,
        prices: /** @type {Prices} */ (/** @type {Record<string, number>} */ ({ adult: amount })),
      })),
  };
}

class SeasonSelection extends Selection {
  #season;

  /** @param {Availability} availability @param {string} season */
  constructor(availability, season) {
    super(availability, [], `season.${season}`);
    this.#season = season;
  }

  /** @override @param {string | null} pass */
  async reserve(pass) {
    const headers = pass ? { "Queue-Token": pass } : undefined;
    const path = /** @type {const} */ (`/season-tickets/${this.#season}/reserve`);
    try {
      const order = await this.submit(({ if_names, seats, zone, quantity }, subject) =>
        userRequest("POST", path, { body: { if_names, seats, zone, quantity }, headers, subject }),
      );
      return order.bookings[0];
    } catch (error) {
      if (error instanceof ApiError && error.isUnansweredChange) throw error;
      // The summary knows only the waiting room of the date whose map it shows.
      const queue = error instanceof ApiError && error.code === "QUEUE_REQUIRED" && error.details;
      if (queue && queue.show_id && queue.show_id !== this.availability.show.id) {
        location.assign(queueLink(queue.show_id, this.size));
        throw new Error("Another date of this season has a waiting room.", { cause: error });
      }
      // The map is not live. If it cannot be read again, the refusal is the more useful error.
      await this.availability.setSource(this.availability.source).catch(() => {});
      throw error;
    }
  }
}
