// A journey before it is reserved. The page's URL holds all choices, so they survive signing in.

import { ApiError, ignoring, request } from "../api/http.js";
import { queuePlace } from "../api/queue.js";
import { userRequest } from "../api/session.js";
import { MAX_PASSENGERS, PASSENGER_TYPES, passengersOf } from "../checkout/passengers.js";
import { renameLocation } from "../router.js";
import { namesDiffer, tripText } from "../show/names.js";
import { Observable } from "../show/observable.js";
import { generalSale } from "../show/source.js";
import { isOpenRide } from "../show/stops.js";

/** @import { Journey, Passenger, Show, ZoneFares } from "../api/types.js" */
/** @typedef {{show: Show, from: number, to: number, zone: string, fares: ZoneFares[]}} Part */
/** @typedef {NonNullable<ReturnType<typeof linkedTrips>>[number]} LinkedTrip */

const MAX_TRIPS = 6;
/** SHOW_ID[.NAMES_ID]:FROM:TO[:ZONE] */
const TRIP = /^([\w-]+)(?:\.(\w+))?:(\d+):(\d+)(?::(.+))?$/;

/** The trips in a link. Null if it describes no journey. @param {URLSearchParams} query */
export function linkedTrips(query) {
  const trips = query.getAll("trip").map((text) => TRIP.exec(text));
  const valid = trips.filter((match) => match !== null);
  if (!trips.length || trips.length > MAX_TRIPS || valid.length < trips.length) return null;
  return valid.map(([, id, names, from, to, zone]) => {
    return { id, names, from_stop: Number(from), to_stop: Number(to), zone };
  });
}

export class Plan extends Observable {
  /** True from the moment it is sent, unless that fails. */
  isSubmitted = false;
  /** Runs before a refusal is reported. */
  onRefusal = async () => {};

  /**
   * Null if a trip is no longer on sale, has changed, or has closed one of the stops.
   * @param {LinkedTrip[]} trips
   * @param {URLSearchParams} query
   */
  static async load(trips, query) {
    const loaded = await Promise.all(trips.map(loadPart));
    const parts = loaded.filter((part) => part !== null);
    if (parts.length < trips.length) return null;
    const passengers = passengersOf(query);
    return new Plan(parts, passengers.length ? passengers : ["adult"]);
  }

  /** @param {Part[]} parts @param {Passenger[]} passengers */
  constructor(parts, passengers) {
    super();
    this.parts = parts;
    this.passengers = passengers;
    this.#chooseZones();
  }

  get currency() {
    return this.parts[0].show.currency;
  }

  get total() {
    return this.parts.reduce((sum, part) => sum + this.price(part, part.zone), 0);
  }

  /** Why the journey cannot be reserved, or an empty string. */
  get obstacle() {
    if (this.parts.some(({ show }) => show.currency !== this.currency)) {
      return "These trips are sold in different currencies. Please book them separately.";
    }
    const unpriced = this.parts.findIndex((part) => !part.fares.some((it) => this.hasPrices(it)));
    if (unpriced >= 0) return `These tickets for trip ${unpriced + 1} are not for sale.`;
    const full = this.parts.findIndex((part) => !part.fares.some((fare) => this.fits(fare)));
    return full < 0 ? "" : `Trip ${full + 1} does not have enough free places.`;
  }

  /** @param {ZoneFares} fare */
  fits(fare) {
    return fare.available >= this.passengers.length && this.hasPrices(fare);
  }

  /** For all passengers. @param {ZoneFares} fare */
  hasPrices({ prices }) {
    return this.passengers.every((type) => type in prices);
  }

  /** For all passengers. @param {Part} part @param {string} zone */
  price({ fares }, zone) {
    const prices = fares.find((fare) => fare.zone === zone)?.prices;
    return this.passengers.reduce((sum, type) => sum + (prices?.[type] ?? 0), 0);
  }

  /** @param {Passenger} type */
  countOf(type) {
    return this.passengers.filter((passenger) => passenger === type).length;
  }

  /** @param {Passenger} type @param {number} change */
  canChange(type, change) {
    const size = this.passengers.length + change;
    return this.countOf(type) + change >= 0 && size >= 1 && size <= MAX_PASSENGERS;
  }

  /** @param {Passenger} type @param {number} change */
  changePassengers(type, change) {
    if (!this.canChange(type, change)) return;
    this.passengers = PASSENGER_TYPES.flatMap((other) =>
      Array(this.countOf(other) + (other === type ? change : 0)).fill(other),
    );
    this.#changed();
  }

  /** @param {Part} part @param {string} zone */
  setZone(part, zone) {
    part.zone = zone;
    this.#changed();
  }

  /** @returns {Promise<Journey>} */
  async reserve() {
    const trips = this.parts.map(({ show, from, to, zone }) => ({
      show_id: show.id,
      if_names: show.names_id,
      from_stop: from,
      to_stop: to,
      zone,
      passengers: this.passengers,
    }));
    const subject = trips.map(({ show_id }) => show_id).join();
    const queued = this.parts.filter(({ show }) => show.waiting_room_active);
    const places = await Promise.all(queued.map(({ show }) => queuePlace(show.id)));
    const pass = places.flatMap((place) => place?.queue_token ?? []).join(",");
    const headers = pass ? { "Queue-Token": pass } : undefined;
    this.isSubmitted = true;
    try {
      return (await userRequest("POST", "/journeys", { body: { trips }, subject, headers })).data;
    } catch (error) {
      this.isSubmitted = false;
      if (error instanceof ApiError && !error.isUnansweredChange) {
        await this.onRefusal();
        await Promise.allSettled(this.parts.map(refreshFares));
        this.#changed();
      }
      throw error;
    }
  }

  /** Keeps a zone that has room; otherwise takes the cheapest that has. */
  #chooseZones() {
    for (const part of this.parts) {
      const zones = part.fares.filter((fare) => this.fits(fare)).map(({ zone }) => zone);
      zones.sort((a, b) => this.price(part, a) - this.price(part, b));
      if (!zones.includes(part.zone))
        part.zone = zones[0] ?? part.zone ?? part.fares.at(0)?.zone ?? "";
    }
  }

  #changed() {
    this.#chooseZones();
    const query = new URLSearchParams(location.hash.split("?")[1]);
    query.delete("trip");
    for (const { show, from, to, zone } of this.parts) {
      query.append("trip", `${tripText(show.id, show.names_id, from, to)}:${zone}`);
    }
    query.set("passengers", this.passengers.join(","));
    if (location.hash.startsWith("#/journey?")) renameLocation(`#/journey?${query}`);
    this.notify();
  }
}

/** @param {LinkedTrip} trip @returns {Promise<Part | null>} */
async function loadPart(trip) {
  const show = (await request("GET", `/shows/${trip.id}`).catch(ignoring("NOT_FOUND")))?.data;
  if (!show || namesDiffer(trip.names, show.names_id) || !isOpenRide(show, trip)) return null;
  const ride = { show, from: trip.from_stop, to: trip.to_stop };
  return { ...ride, zone: trip.zone, fares: await fetchFares(ride) };
}

/** @param {Part} part */
async function refreshFares(part) {
  part.fares = await fetchFares(part);
}

/** @param {Pick<Part, "show" | "from" | "to">} ride */
function fetchFares({ show, from, to }) {
  return generalSale(false).fares(show, { from_stop: from, to_stop: to });
}
