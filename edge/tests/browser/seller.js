// An organisation with its owner and one buyer, which makes what a test needs through the API.

import { execFileSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { ROOT } from "./shop.js";

export const COACH = "name: Coach\nzone: Standard\n1A 1B 1C 1D\n2A 2B 2C 2D";
export const HALL = "Row,Seat\nA,1-4\n";
export const PRICES = [{ amount: 2000 }];

/** The day and the time of day, in UTC. */
export function inHours(hours) {
  return new Date(Date.now() + hours * 3_600_000).toJSON().slice(0, 16).split("T");
}

export class Seller {
  #made = 0;

  static async create(shop, id) {
    const seller = new Seller();
    seller.shop = shop;
    seller.id = id;
    [seller.owner, seller.buyer, seller.admin] = await Promise.all([
      shop.register(),
      shop.register(),
      shop.api("/auth/login", shop.admin),
    ]);
    await seller.api("/orgs", { id, name: `Seller ${id}`, time_zone: "UTC", currency: "EUR" });
    const plan = (await seller.api("/orgs/plans")).at(-1).name;
    await shop.request("PUT", `/admin/orgs/${id}/plan`, { plan }, seller.admin.access_token);
    return seller;
  }

  /** As the owner: a POST if there is a body, else a GET. */
  api(path, body) {
    return this.shop.api(path, body, this.owner.access_token);
  }

  put(path, body) {
    return this.shop.request("PUT", path, body, this.owner.access_token);
  }

  asBuyer(path, body) {
    return this.shop.api(path, body, this.buyer.access_token);
  }

  /** A name that nothing else of this seller has. */
  name(noun) {
    return `${noun}-${++this.#made}`;
  }

  bus(layout = COACH) {
    return this.api("/operator/buses", { plate: this.name("bus"), layout });
  }

  route() {
    const stops = [0, 30, 60].map((minutes) => ({ name: this.name("stop"), minutes }));
    return this.api("/operator/routes", { name: this.name("line"), stops });
  }

  /** With a vehicle of its own, so that it overlaps with no other. */
  async trip({ hours = 1, route_id, layout, prices = PRICES } = {}) {
    const [date, departure] = inHours(hours);
    route_id ??= (await this.route()).id;
    const bus_id = (await this.bus(layout)).id;
    return this.api("/catalog/trips", { route_id, bus_id, date, departure, prices });
  }

  /** It has one trip. */
  async schedule() {
    const [day] = inHours(72);
    const run = { route_id: (await this.route()).id, bus_id: (await this.bus()).id };
    const days = { departure: "08:00", first_day: day, last_day: day };
    return this.api("/operator/schedules", { ...run, ...days, prices: PRICES });
  }

  hall() {
    return this.api("/catalog/halls", { name: this.name("hall"), layout: HALL });
  }

  event() {
    const slug = this.name(this.id);
    return this.api("/catalog/events", { slug, name: slug, status: "published" });
  }

  async show() {
    const [{ slug }, hall] = [await this.event(), await this.hall()];
    const starts_at = `${inHours(48).join("T")}:00Z`;
    const terms = { hall_id: hall.id, starts_at, currency: "EUR", prices: PRICES };
    return this.api(`/catalog/events/${slug}/shows`, terms);
  }

  async season() {
    const first = await this.trip();
    const second = await this.trip({ hours: 25, route_id: first.route_id });
    const prices = [{ zone: "Standard", amount: 3000 }];
    const show_ids = [first.id, second.id];
    return this.api("/catalog/seasons", { title: this.name("season"), show_ids, prices });
  }

  /** The buyer's, on a new trip unless one is given. */
  async reservation(trip, seats = ["1A"]) {
    trip ??= await this.trip();
    return this.asBuyer("/bookings/reserve", { show_id: trip.id, seats });
  }

  async paidBooking(trip, seats) {
    const { id } = await this.reservation(trip, seats);
    const payment = await this.asBuyer("/payments", { booking_id: id });
    await this.asBuyer(`/payments/${payment.id}/sandbox`, { outcome: "succeed" });
    await this.asBuyer(`/bookings/${id}/confirm`, {});
    return this.asBuyer(`/bookings/${id}`);
  }

  /** The sample GTFS feed, as a file for a form. */
  async feed() {
    const path = join(this.shop.dir, "feed.zip");
    execFileSync("python3", ["-m", "zipfile", "-c", path, join(ROOT, "samples/gtfs")]);
    return { name: "feed.zip", mimeType: "application/zip", buffer: await readFile(path) };
  }

  async upload() {
    const response = await fetch(
      `${this.shop.url}/api/v1/operator/imports?name=${this.name("t")}`,
      {
        method: "POST",
        headers: { Authorization: `Bearer ${this.owner.access_token}` },
        body: (await this.feed()).buffer,
      },
    );
    return (await response.json()).data;
  }
}
