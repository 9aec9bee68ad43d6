// A show's seat map and prices between two stops.

import { hasPassed } from "../api/clock.js";
import { request } from "../api/http.js";
import { dateAndTime, money } from "../ui/format.js";
import { Observable } from "./observable.js";

/** @import { Passenger, SeatMap, Show, ZoneFares } from "../api/types.js" */
/** @typedef {{from_stop: number, to_stop: number}} Legs */

/** The number of `.zone-N` rules in seat-map.css. */
const ZONE_COLORS = 6;
/** @type {Record<string, string>} */
const STATES = { f: "free", h: "held", p: "paying", s: "sold", b: "blocked" };

/**
 * The layout that was read last.
 * @type {{id: string, seats: import("#api").Schema<"LayoutSeat">[]} | undefined}
 */
let layout;

export class Availability extends Observable {
  #requestedLegs;
  #definition;

  /** @param {Show} show @param {Legs} legs */
  static async load(show, legs) {
    const [map, fares] = await Promise.all([fetchMap(show, legs, 0), fetchFares(show, legs)]);
    return new Availability(show, legs, map, fares);
  }

  /** @param {Show} show @param {Legs} legs @param {SeatMap} map @param {ZoneFares[]} fares */
  constructor(show, legs, map, fares) {
    super();
    this.show = show;
    this.legs = this.#requestedLegs = legs;
    this.#definition = definition({ ...map, stops: show.stops });
    this.map = map;
    this.seats = seatsByName(map);
    this.fares = fares;
  }

  /** @param {Legs} legs */
  async setLegs(legs) {
    this.#requestedLegs = legs;
    const { map, fares } = await Availability.load(this.show, legs);
    if (legs !== this.#requestedLegs) return;
    this.legs = legs;
    this.fares = fares;
    this.#setMap(map);
  }

  /**
   * @param {number} minVersion
   * @returns {Promise<boolean>} False if the trip now has other stops or another layout.
   */
  async refresh(minVersion) {
    const { legs } = this;
    const map = await fetchMap(this.show, legs, minVersion);
    if (definition(map) !== this.#definition) return false;
    // Price rules can depend on the occupancy.
    const fares = await fetchFares(this.show, legs);
    if (legs !== this.legs || map.version <= this.map.version) return true;
    this.fares = fares;
    this.#setMap(map);
    return true;
  }

  /** @param {SeatMap} map */
  #setMap(map) {
    this.map = map;
    this.seats = seatsByName(map);
    this.notify();
  }

  /** @param {string} zone @param {Passenger} passenger */
  price(zone, passenger = "adult") {
    return this.fares.find((fare) => fare.zone === zone)?.prices[passenger] ?? 0;
  }

  /** @param {string} zone */
  priceText(zone) {
    return money(this.price(zone), this.show.currency);
  }

  /** @param {string} zone */
  free(zone) {
    return this.map.zones.find(({ name }) => name === zone)?.totals.free ?? 0;
  }

  /** @param {string} zone */
  colorClass(zone) {
    return `zone-${this.map.zones.findIndex(({ name }) => name === zone) % ZONE_COLORS}`;
  }

  /** Why tickets cannot be reserved now, or an empty string. */
  get saleNotice() {
    const { closed, frozen, rules, totals } = this.map;
    const { departure } = this.show.stops[this.legs.from_stop];
    if (closed || hasPassed(rules.sale_closes_at) || hasPassed(departure))
      return "Sales have ended.";
    if (rules.sale_opens_at && !hasPassed(rules.sale_opens_at)) {
      return `On sale from ${dateAndTime(rules.sale_opens_at)}.`;
    }
    if (frozen) return "Sales are paused.";
    return totals.free === 0 ? "No tickets are available right now." : "";
  }
}

/** What a page draws only once. @param {SeatMap} map */
function definition({ stops, zones, seats }) {
  const places = seats.map(({ name, zone, deck, row, place }) => [name, zone, deck, row, place]);
  return JSON.stringify([stops, zones.map(({ name }) => name), places]);
}

/** @param {Legs} legs */
function legsQuery({ from_stop, to_stop }) {
  return `from_stop=${from_stop}&to_stop=${to_stop}`;
}

/** @param {Show} show @param {Legs} legs @param {number} version @returns {Promise<SeatMap>} */
async function fetchMap(show, legs, version) {
  const path = /** @type {const} */ (
    `/shows/${show.id}/availability?${legsQuery(legs)}&min_version=${version}`
  );
  const { trip, layout_id: id, states } = (await request("GET", path)).data;
  if (layout?.id !== id) {
    layout = { id, seats: (await request("GET", `/shows/${show.id}/layouts/${id}`)).data };
  }
  return { ...trip, seats: layout.seats.map((seat, n) => ({ ...seat, state: STATES[states[n]] })) };
}

/** @param {Show} show @param {Legs} legs @returns {Promise<ZoneFares[]>} */
async function fetchFares(show, legs) {
  return (await request("GET", `/shows/${show.id}/fares?${legsQuery(legs)}`)).data;
}

/** @param {SeatMap} map */
function seatsByName(map) {
  return new Map(map.seats.map((seat) => [seat.name, seat]));
}
