// The trip that the check-in admits to, and its counts.

import { staffRequest } from "../console/api.js";
import { read } from "../fleet/api.js";
import { keepInUrl } from "../router.js";
import { holderLabel, holderNoun } from "../ui/audience.js";
import { fill, h } from "../ui/dom.js";
import { form, labelled, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @typedef {import("#api").Schema<"BoardingTrip">} Trip */
/** @typedef {{label: string, started: boolean, trips: Trip[], total: number}} Group */

const PER_PAGE = 25;

export class TripChooser {
  element = h("div", "trip-chooser");
  #select = h("select", { name: "trip" });
  #progress = h("p", "muted");
  #more = form(() => this.#listMore(), submitButton("List more", "secondary"));
  /** @type {Group[]} */
  #groups = [
    { label: "Next", started: false, trips: [], total: 0 },
    { label: "Already started", started: true, trips: [], total: 0 },
  ];
  #pages = 0;
  #noun = "trip";
  /** Empty for any trip. */
  #id = "";
  /** Undefined for any trip, and for one that is no longer listed. @type {Trip | undefined} */
  #trip;
  #context;

  /** @param {ConsoleContext} context */
  constructor(context) {
    this.#context = context;
  }

  /** @param {ConsoleContext} context */
  static async load(context) {
    const chooser = new TripChooser(context);
    await Promise.all([chooser.#readPage(), chooser.#restoreChoice()]);
    const listed = chooser.#listed();
    const hasOnlyEvents = listed.length > 0 && listed.every((trip) => trip.event_id);
    if (hasOnlyEvents) chooser.#noun = "show";
    const choice = labelled(hasOnlyEvents ? "Show" : "Trip", chooser.#select);
    fill(chooser.element, choice, chooser.#progress, chooser.#more);
    chooser.#select.addEventListener("change", () => chooser.#choose());
    chooser.#drawOptions();
    chooser.#drawProgress();
    return chooser;
  }

  get tripId() {
    return this.#id || null;
  }

  get showId() {
    return this.#trip?.show_id;
  }

  /** Counts locally, which leaves the rate limit to the scans. @param {number} passengers */
  count(passengers) {
    if (this.#trip) this.#trip.checked_in += passengers;
    this.#drawProgress();
  }

  /** The counts are only informative, so a failure keeps the old ones. */
  async refresh() {
    const id = this.#id;
    const trip = await readTrip(id).catch(() => undefined);
    if (trip && id === this.#id) this.#trip = trip;
    this.#drawProgress();
  }

  get #storageKey() {
    return `seatgrid.check-in.${this.#context.org.id}`;
  }

  /** The menu's link names no trip. It keeps the last one of this tab, while that is listed. */
  async #restoreChoice() {
    const linked = this.#context.query.get("trip");
    const wanted = linked ?? sessionStorage.getItem(this.#storageKey) ?? "";
    this.#trip = await readTrip(wanted);
    this.#id = linked ?? this.#trip?.trip_id ?? "";
    this.#remember();
  }

  #remember() {
    if (this.#context.signal.aborted) return;
    sessionStorage.setItem(this.#storageKey, this.#id);
    keepInUrl({ trip: this.#id });
  }

  #choose() {
    this.#id = this.#select.value;
    this.#trip = this.#listed().find(({ trip_id }) => trip_id === this.#id);
    this.#remember();
    this.#drawProgress();
    this.refresh();
  }

  #listed() {
    return this.#groups.flatMap((group) => group.trips);
  }

  async #readPage() {
    const paging = `per_page=${PER_PAGE}&page=${this.#pages + 1}`;
    const replies = await Promise.all(
      this.#groups.map(({ started }) =>
        staffRequest("GET", `/operator/boarding?started=${started}&${paging}`),
      ),
    );
    this.#pages++;
    for (const [index, { data, meta }] of replies.entries()) {
      // A trip that has started since the last page shifts both lists.
      const known = new Set(this.#listed().map((trip) => trip.trip_id));
      this.#groups[index].trips.push(...data.filter((trip) => !known.has(trip.trip_id)));
      this.#groups[index].total = meta.total;
    }
  }

  async #listMore() {
    await this.#readPage();
    this.#drawOptions();
    this.#select.focus();
  }

  /** @param {Trip} trip */
  #option({ trip_id, title, starts_at }) {
    const start = dateAndTime(starts_at, this.#context.org.time_zone);
    return h("option", { value: trip_id }, joined(start, title));
  }

  /** Falling back to any trip would admit the tickets of the others. */
  #unlistedChoice() {
    if (!this.#id || this.#listed().some(({ trip_id }) => trip_id === this.#id)) return null;
    if (this.#trip) return this.#option(this.#trip);
    return h("option", { value: this.#id }, "Chosen earlier, and no longer listed");
  }

  #drawOptions() {
    const groups = this.#groups.map(
      ({ label, trips }) =>
        trips.length > 0 && h("optgroup", { label }, ...trips.map((it) => this.#option(it))),
    );
    const any = h("option", { value: "" }, `Any ${this.#noun}`);
    fill(this.#select, any, this.#unlistedChoice(), ...groups).value = this.#id;
    this.#more.hidden = this.#groups.every(({ total }) => total <= this.#pages * PER_PAGE);
  }

  #drawProgress() {
    const trip = this.#trip;
    const noun = this.#noun;
    if (!trip) {
      const hint = this.#id
        ? `Tickets for other ${noun}s are refused.`
        : `Choose a ${noun} to refuse tickets for other ${noun}s.`;
      fill(this.#progress, hint);
      return;
    }
    fill(
      this.#progress,
      `${trip.checked_in} of ${count(trip.booked, holderNoun(trip))} checked in. `,
      h("a", { href: `#/console/passengers/${trip.show_id}` }, `${holderLabel(trip)} list`),
    );
  }
}

/** @param {string} trip_id @returns {Promise<Trip | undefined>} */
async function readTrip(trip_id) {
  if (!trip_id) return undefined;
  return (await read(`/operator/boarding?${new URLSearchParams({ trip_id })}`)).at(0);
}
