// A show's seat map and prices between two stops.

import { Texts } from "../../picker/texts.js";
import { hasPassed } from "../api/clock.js";
import { dateAndTime, money } from "../ui/format.js";
import { namesChanged, namesDiffer } from "./names.js";
import { Observable } from "./observable.js";
import { generalSale } from "./source.js";
import { isOpenRide } from "./stops.js";

/** @import { Passenger, SeatMap, Show, ZoneFares } from "../api/types.js" */
/** @import { Source } from "./source.js" */
/** @typedef {{from_stop: number, to_stop: number}} Legs */

const TEXTS = new Texts();

export class Availability extends Observable {
  #requested;
  #definition;

  /** @param {Show} show @param {Legs} legs */
  static async load(show, legs, source = generalSale(false)) {
    const [map, fares] = await Promise.all([source.map(show, legs, 0), source.fares(show, legs)]);
    return new Availability(show, legs, source, map, fares);
  }

  /**
   * @param {Show} show
   * @param {Legs} legs
   * @param {Source} source
   * @param {SeatMap} map
   * @param {ZoneFares[]} fares
   */
  constructor(show, legs, source, map, fares) {
    super();
    if (namesDiffer(show.names_id, map.names_id)) throw namesChanged();
    this.show = show;
    this.legs = legs;
    this.source = source;
    this.#requested = { legs, source };
    this.#definition = definition({ ...map, stops: show.stops });
    this.map = map;
    this.seats = seatsByName(map);
    this.fares = fares;
  }

  /** The `if_names` of a request for what the page shows. */
  get namesId() {
    return this.source.namesId ?? this.map.names_id;
  }

  /** Equal only if the same seat names and zones mean the same places on the same ride. */
  get meaning() {
    const { plan_url, stops } = this.map;
    const names = this.namesId ?? [plan_url, stops.map(({ name }) => name)];
    return JSON.stringify([names, this.legs.from_stop, this.legs.to_stop]);
  }

  /** @param {Legs} legs */
  setLegs(legs) {
    return this.#switchTo(legs, this.#requested.source);
  }

  /** @param {Source} source */
  setSource(source) {
    return this.#switchTo(this.#requested.legs, source);
  }

  /** @param {Legs} legs @param {Source} source */
  async #switchTo(legs, source) {
    const requested = (this.#requested = { legs, source });
    const { map, fares } = await Availability.load(this.show, legs, source).catch((error) => {
      if (requested === this.#requested) this.#requested = { legs: this.legs, source: this.source };
      throw error;
    });
    if (requested !== this.#requested) return;
    this.source = source;
    this.legs = legs;
    this.fares = fares;
    this.#setMap(map);
  }

  /**
   * @param {number} minVersion
   * @param {SeatMap} [streamed] The seats on general sale, which then need no request.
   * @returns {Promise<boolean>} False if the trip now has other stops, seats or zones for sale.
   */
  async refresh(minVersion, streamed) {
    const { legs, source } = this;
    const map = (!source.channel && streamed) || (await source.map(this.show, legs, minVersion));
    if (definition(map) !== this.#definition) return false;
    // Price rules can depend on the occupancy.
    const fares = await source.fares(this.show, legs, map.version);
    if (zoneNames(fares) !== zoneNames(this.fares)) return false;
    // A channel's release keeps the version, and a restore of the cluster takes it back.
    const isNew = streamed || map.version > this.map.version;
    if (legs !== this.legs || source !== this.source || !isNew) return true;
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

  /** @param {string} zone */
  isForSale(zone) {
    return Boolean(this.source.withoutPrices) || this.fares.some((fare) => fare.zone === zone);
  }

  /** @param {{zone: string, passenger: Passenger}} ticket */
  hasPrice({ zone, passenger }) {
    const prices = this.fares.find((fare) => fare.zone === zone)?.prices;
    return Boolean(this.source.withoutPrices) || prices?.[passenger] !== undefined;
  }

  get zonesForSale() {
    return this.map.zones.filter(({ name }) => this.isForSale(name));
  }

  /** @param {string} zone @param {Passenger} passenger */
  price(zone, passenger = "adult") {
    return this.fares.find((fare) => fare.zone === zone)?.prices[passenger] ?? 0;
  }

  /**
   * The prices of tickets that are reserved together, and so share one fare class.
   * @param {{zone: string, passenger: Passenger}[]} tickets
   */
  partyPrices(tickets) {
    const fares = tickets.map(({ zone }) => this.fares.find((fare) => fare.zone === zone));
    /** @param {string} name */
    const entries = (name) => fares.map((fare) => fare?.classes?.find((it) => it.name === name));
    /** @param {{name: string}} candidate */
    const fits = ({ name }) => {
      const all = entries(name);
      return [...new Set(all)].every(
        (entry) =>
          entry && entry.available >= all.filter((it) => entry.all_zones || it === entry).length,
      );
    };
    const open = fares[0]?.classes?.find(fits);
    const inClass = open ? entries(open.name) : [];
    return tickets.map(({ passenger }, at) => {
      const prices = inClass[at]?.prices ?? fares[at]?.regular_prices ?? fares[at]?.prices;
      return prices?.[passenger] ?? 0;
    });
  }

  /** Empty unless a fare class makes the zone's price a limited offer. @param {string} zone */
  offerText(zone) {
    const fare = this.fares.find((it) => it.zone === zone);
    const [present, next] = fare?.classes ?? [];
    const later = (next?.prices ?? fare?.regular_prices)?.adult ?? 0;
    if (!present || present.available >= this.free(zone) || later <= present.prices.adult)
      return "";
    return `${present.available} left at this price, then ${money(later, this.show.currency)}`;
  }

  /** @param {string} zone */
  priceText(zone) {
    return this.fares.length > 0 ? money(this.price(zone), this.show.currency) : "";
  }

  /** @param {string} zone */
  free(zone) {
    return this.map.zones.find(({ name }) => name === zone)?.totals.free ?? 0;
  }

  /** The most tickets of a zone, if the party accepts seat changes. @param {string} zone */
  freeWithChanges(zone) {
    const fare = this.source.channel ? undefined : this.fares.find((it) => it.zone === zone);
    return Math.max(this.free(zone), fare?.available_with_changes ?? 0);
  }

  get offersSeatChanges() {
    return this.map.zones.some(({ name }) => this.freeWithChanges(name) > this.free(name));
  }

  /** @param {string} zone */
  color(zone) {
    return this.map.plan.zones.find(({ name }) => name === zone)?.color;
  }

  /** A seat with its label, if it has one, for the functions of ui/seats.js. @param {string} seat */
  place(seat) {
    const { plan } = this.map;
    const found = plan.seat(seat);
    return { seat, seat_label: found?.label ? TEXTS.seat(plan, found) : undefined };
  }

  /** @param {string} seat */
  seatText(seat) {
    return this.place(seat).seat_label ?? seat;
  }

  /** @param {string[]} seats */
  seatList(seats) {
    const texts = seats.map((seat) => this.seatText(seat));
    return texts.join(texts.some((text) => text.includes(", ")) ? "; " : ", ");
  }

  /** Why tickets cannot be reserved now, or an empty string. */
  get saleNotice() {
    const { closed, frozen, rules, totals } = this.map;
    const departure = this.show.left_at[this.legs.from_stop];
    if (closed || hasPassed(rules.sale_closes_at) || hasPassed(departure))
      return "Sales have ended.";
    if (rules.sale_opens_at && !hasPassed(rules.sale_opens_at)) {
      return `On sale from ${dateAndTime(rules.sale_opens_at, this.show.time_zones[this.legs.from_stop])}.`;
    }
    if (frozen) return "Sales are paused.";
    if (!isOpenRide(this.show, this.legs)) return "The trip does not serve these stops.";
    if (this.zonesForSale.length === 0) return "Tickets for this ride are not for sale.";
    const isFull = totals.free === 0 && !this.offersSeatChanges;
    return isFull ? "No tickets are available right now." : "";
  }
}

/** What a page draws only once. @param {SeatMap} map */
function definition({ incarnation, names_id, stops, plan_url }) {
  return JSON.stringify([incarnation, names_id, stops.map(asExpected), plan_url]);
}

/**
 * A show has a delay in its stops' times. A seat map has it beside the planned ones.
 * @param {SeatMap["stops"][number]} stop
 */
function asExpected({ expected_arrival, expected_departure, ...stop }) {
  const arrival = expected_arrival ?? stop.arrival;
  return { ...stop, arrival, departure: expected_departure ?? stop.departure };
}

/** @param {ZoneFares[]} fares */
function zoneNames(fares) {
  return JSON.stringify(fares.map(({ zone }) => zone));
}

/** @param {SeatMap} map */
function seatsByName(map) {
  return new Map(map.seats.map((seat) => [seat.name, seat]));
}
