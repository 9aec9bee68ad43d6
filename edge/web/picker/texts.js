// Every text that the picker shows. `{name}` is replaced by a value.

/** @import { Plan, Row, Seat } from "./plan.js" */

export const DEFAULT_TEXTS = {
  loading: "Loading the seat map…",
  map: "Seat map. Use the arrow keys to move and Space to select.",
  overview: "Sections. Use the arrow keys to move, Enter to open one and Escape to return.",
  preview: "Seat map",
  row: "row {row}",
  seat: "seat {seat}",
  unnamed_seat: "Seat {name}",
  unit: "{name} ({count} seats)",
  section: "Section",
  unnamed_section: "Section {number}",
  all_sections: "All sections",
  front: "Front",
  zoom_in: "Zoom in",
  zoom_out: "Zoom out",
  show_all: "Show the whole plan",
  legend: "Legend",
  free_count: "{count} free",
  none_free: "None free",
  not_for_sale: "Not for sale",
  selected_count: "{count} selected",
  legend_selected: "Selected",
  legend_own: "Yours",
  legend_taken: "Taken",
  legend_sold: "Sold",
  legend_held: "Reserved",
  legend_blocked: "Blocked",
  legend_allocated: "Channel",
  state_taken: "taken",
  state_held: "reserved",
  state_sold: "sold",
  state_blocked: "not for sale",
  state_allocated: "kept for a channel",
  state_own: "reserved for you",
  accessible: "Accessible",
  attribute_berth_lower: "lower berth",
  attribute_berth_middle: "middle berth",
  attribute_berth_upper: "upper berth",
  from: "From",
  to: "To",
  tickets: "Tickets",
  best_available: "Add tickets here to get the best available seats.",
  standing: "no fixed seat",
  add_ticket: "Add a ticket: {zone}",
  remove_ticket: "Remove a ticket: {zone}",
  selection: "Your selection",
  nothing_selected: "Nothing selected yet.",
  quantity: "{count} × {zone}",
  displaced: "{zone}, no seat yet",
  partly_displaced: "{place}, for a part of the ride",
  held_repriced: "Price change of your reserved places",
  total: "Total",
  hold: "Reserve",
  held: "Reserved for you",
  booked: "Booked for you",
  ticket_type: "Ticket type: {place}",
  remove_place: "Remove {place}",
  time_left: "Time left: {time}",
  release: "Release",
  choose_instead: "Choose {seats} instead",
  reconnecting: "Reconnecting…",
  not_on_sale: "Tickets are not on sale.",
  whole_unit: "These {count} seats are sold together.",
  limit: "The most you can choose is {count}.",
  lost: "No longer available: {seats}.",
  deselected: "The seating or the stops have changed. Please choose again instead of: {places}.",
  ride_changed: "Your stops have changed. Please check them.",
  outdated: "Some places have changed, and cannot be bought until their prices are updated.",
  fewer_left: "{zone} has only {count} left.",
  expired: "Your reservation has ended.",
  partly_expired: "Your reservation has ended for: {places}.",
  cart_updated: "Your reservation has been updated.",
  frozen: "Your reservation is in checkout and cannot be changed.",
  not_together: "These seats are not next to each other: {seats}.",
  class_left: "Only {count} left at this fare.",
  remove_refused:
    "Single places cannot be removed now. You can keep your reservation or release all of it.",
  reseated: "Your seats have changed. You now have: {seats}.",
  seat_lost: "A seat is no longer available. Your booking stays valid, and waits for another.",
  repriced: "The price has changed. Your reservation costs {total} instead of {previous}.",
  error: "The request failed. Please try again.",
  error_NETWORK: "There is no connection. Please try again.",
  error_SEAT_TAKEN: "A seat was just taken. Please choose another.",
  error_SELECTION_RULE: "These seats would leave a single empty seat or split a table.",
  error_INSUFFICIENT_STOCK: "Not enough places are left.",
  error_TOKEN_LIMIT_EXCEEDED: "You cannot reserve that many places.",
  error_MAX_PER_USER_EXCEEDED: "You cannot reserve that many places.",
  error_CLASS_CLOSED: "This fare is no longer available.",
  error_NOT_FOR_SALE: "These places are not for sale.",
  error_CART_CHANGED:
    "Your reservation has changed in the meantime. Please check it and try again.",
  error_NAMES_CHANGED: "The seating or the stops have changed. Please check your selection.",
  error_TERMS_OUTDATED: "These tickets have changed, and cannot be bought at the moment.",
  error_CART_FROZEN: "Your reservation is in checkout and cannot be changed.",
  error_SALE_NOT_OPEN: "The sale has not started.",
  error_TRIP_FROZEN: "The sale is paused. Please try again later.",
  error_CLUSTER_CLOSED: "The sale is paused. Please try again later.",
  error_SALE_CLOSED: "The sale has ended.",
  error_UNAUTHORIZED: "Your session has ended. Please reload the page.",
  error_TRIP_NOT_FOUND: "These tickets are no longer available.",
  error_FORBIDDEN: "These tickets are not available here.",
};

export class Texts {
  /** @type {Record<string, string | undefined>} */
  #texts;

  /** @param {Record<string, string | undefined>} [overrides] */
  constructor(overrides) {
    this.#texts = { ...DEFAULT_TEXTS, ...overrides };
  }

  /** @param {keyof typeof DEFAULT_TEXTS} key @param {Record<string, string | number>} [values] */
  get(key, values = {}) {
    const text = this.#texts[key] ?? DEFAULT_TEXTS[key];
    return text.replace(/\{(\w+)\}/g, (match, name) => `${values[name] ?? match}`);
  }

  /** @param {string} name */
  attribute(name) {
    return this.#texts[`attribute_${name}`] ?? name.replaceAll("_", " ");
  }

  /** @param {string} look */
  legend(look) {
    return this.#texts[`legend_${look}`] ?? look;
  }

  /** @param {string} code */
  error(code) {
    return this.#texts[`error_${code}`] ?? this.get("error");
  }

  /** @param {{name: string, label?: string | null}} type */
  ticketType({ name, label }) {
    return this.#texts[`ticket_type_${name}`] ?? label ?? name;
  }

  /** For example "Stalls, row C, seat 12". @param {Plan} plan @param {Seat} seat */
  seat(plan, { name, label, row }) {
    if (!label) return this.get("unnamed_seat", { name });
    return this.#inRow(plan, row, this.get("seat", { seat: label }));
  }

  /** For example "Table 3 (6 seats)". @param {Plan} plan @param {Seat[]} seats */
  unit(plan, seats) {
    const [{ row }, count] = [seats[0], seats.length];
    const isRow = row.label && row.seats.length === count && seats.every((it) => it.row === row);
    const range = `${this.seat(plan, seats[0])} – ${this.seat(plan, seats[count - 1])}`;
    return this.get("unit", { name: isRow ? this.#inRow(plan, row, "") : range, count });
  }

  /** @param {Plan} plan @param {Row} row @param {string} seat */
  #inRow(plan, row, seat) {
    const section = plan.sections.length > 1 ? row.section.label : "";
    // A label such as "Table 3" needs no word before it.
    const isNamed = !row.label || /^\p{L}{3,} /u.test(row.label);
    const place = [isNamed ? row.label : this.get("row", { row: row.label }), seat];
    const text = place.filter(Boolean).join(", ");
    return section ? `${section}, ${text}` : text.replace(/^./u, (first) => first.toUpperCase());
  }
}
