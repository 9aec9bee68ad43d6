// The SVG drawing of one deck. It is a single tab stop; arrow keys move between its seats.

import { assign, setText, svg } from "../ui/dom.js";

/** @import { Seat } from "../api/types.js" */
/** @import { Cell, Deck } from "./decks.js" */
/** @import { Selection } from "./selection.js" */
/** @typedef {{name: string, x: number, y: number, element: SVGGElement}} DrawnSeat */

/** The distance between seats, and the margin around them, in SVG units. */
const PITCH = 46;
const MARGIN = 22;

/** @type {Record<string, [number, number]>} */
const DIRECTIONS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
/** @type {Record<string, string>} */
const STATES = {
  free: "",
  held: "reserved",
  paying: "reserved",
  sold: "sold",
  blocked: "not for sale",
  allocated: "kept for a channel",
};

/**
 * The length of a drawing with this many seats side by side.
 * @param {number} seats
 */
export function extent(seats) {
  return seats * PITCH + 2 * MARGIN;
}

export class DeckPlan {
  /** @type {DrawnSeat[]} */
  #seats = [];
  #selection;
  #caption;
  #captioned = "";
  #tabStop;

  /**
   * @param {Deck} deck
   * @param {boolean} sideways Draws the first row on the left instead of at the top.
   * @param {Selection} selection
   * @param {HTMLElement} caption Describes the seat under the pointer or the focus.
   */
  constructor(deck, sideways, selection, caption) {
    this.deck = deck;
    this.sideways = sideways;
    this.#selection = selection;
    this.#caption = caption;
    setText(caption, "Select a seat to see its details.");
    const labelled = deck.rows.some((row) => row.label) ? 1 : 0;
    const places = deck.width + labelled;
    /** @param {number} row @param {number} place */
    const position = (row, place) =>
      sideways
        ? { x: center(row), y: center(places - 1 - place) }
        : { x: center(place), y: center(row) };
    const rows = deck.rows.map(({ label, cells }, row) =>
      svg(
        "g",
        {},
        label && svg("text", { ...position(row, 0), "aria-hidden": true }, label),
        ...cells.map((cell) => this.#drawSeat(cell, position(row, cell.place + labelled))),
      ),
    );
    this.width = extent(sideways ? rows.length : places);
    this.element = svg(
      "svg",
      {
        class: "deck-plan",
        viewBox: `0 0 ${this.width} ${extent(sideways ? places : rows.length)}`,
        width: this.width,
        role: "group",
        "aria-label": "Seat map. Use the arrow keys to move and Space to select.",
      },
      ...rows,
    );
    this.element.addEventListener("keydown", (event) => this.#onKey(event));
    this.#tabStop = this.#seats[0];
    this.#setTabStop(this.#tabStop);
    this.update();
  }

  /** Changes attributes only, so that the focus survives live updates. */
  update() {
    const { availability, choice } = this.#selection;
    const prices = new Map(this.deck.zones.map((zone) => [zone, availability.priceText(zone)]));
    for (const { name, element } of this.#seats) {
      const seat = availability.seats.get(name);
      if (!seat) continue;
      const selected = choice.seats.includes(name);
      const taken = !selected && seat.state !== "free";
      const look = selected ? "selected" : taken ? "taken" : availability.colorClass(seat.zone);
      assign(element, {
        class: `seat ${look}`,
        "data-state": taken && seat.state,
        "aria-checked": `${selected}`,
        "aria-disabled": taken,
        "aria-label": describe(seat, prices.get(seat.zone)),
      });
      if (name === this.#captioned) setText(this.#caption, describe(seat, prices.get(seat.zone)));
    }
  }

  /** @param {Cell} cell @param {{x: number, y: number}} position */
  #drawSeat({ name, label }, { x, y }) {
    const attributes = this.#selection.availability.seats.get(name)?.attributes ?? [];
    const element = svg(
      "g",
      { role: "checkbox", tabindex: -1, transform: `translate(${x} ${y})` },
      ...seatShapes(label, attributes, this.sideways),
    );
    const seat = { name, x, y, element };
    const showCaption = () => {
      this.#captioned = name;
      setText(this.#caption, element.getAttribute("aria-label") ?? "");
    };
    this.#seats.push(seat);
    return assign(element, {
      onclick: () => this.#selection.toggleSeat(name),
      onpointerenter: showCaption,
      onfocus: () => {
        this.#setTabStop(seat);
        showCaption();
      },
    });
  }

  /** @param {DrawnSeat} seat */
  #setTabStop(seat) {
    this.#tabStop.element.tabIndex = -1;
    this.#tabStop = seat;
    seat.element.tabIndex = 0;
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const { key } = event;
    if (event.altKey || event.metaKey) return;
    if (key === " " || key === "Enter") this.#selection.toggleSeat(this.#tabStop.name);
    else if (key === "Home" || key === "End")
      this.#seats.at(key === "Home" ? 0 : -1)?.element.focus();
    else if (key in DIRECTIONS)
      neighbour(this.#seats, this.#tabStop, DIRECTIONS[key])?.element.focus();
    else return;
    event.preventDefault();
  }
}

/** @param {number} index */
function center(index) {
  return MARGIN + (index + 0.5) * PITCH;
}

/** @param {string} label @param {string[]} attributes @param {boolean} sideways */
function seatShapes(label, attributes, sideways) {
  const angle = (sideways ? -90 : 0) + (attributes.includes("backward") ? 180 : 0);
  const isBerth = attributes.some((attribute) => attribute.startsWith("berth_"));
  return [
    svg("rect", { class: "hit-area", x: -23, y: -23, width: PITCH, height: PITCH, rx: 11 }),
    svg("rect", { class: "cushion", x: -19, y: -19, width: 38, height: 38, rx: 8 }),
    !isBerth && svg("path", { class: "backrest", d: "M-11 18h22", transform: `rotate(${angle})` }),
    svg("path", { class: "cross", d: "M-5-5 5 5M5-5-5 5" }),
    svg("text", { class: label.length > 2 && "long" }, label),
    attributes.includes("accessible") && svg("circle", { cx: 16, cy: -16, r: 6 }),
  ];
}

/** @param {Seat} seat @param {string | undefined} price */
function describe({ name, zone, state, attributes }, price) {
  const features = attributes.map((word) =>
    word.replace(/^berth_(.+)/, "$1 berth").replaceAll("_", " "),
  );
  return [`Seat ${name}`, zone, STATES[state] || price, ...features].filter(Boolean).join(", ");
}

/**
 * The next seat in a direction: in the same line if there is one, otherwise the closest.
 * @param {DrawnSeat[]} seats
 * @param {DrawnSeat} from
 * @param {[number, number]} direction
 * @returns {DrawnSeat | undefined}
 */
function neighbour(seats, from, [dx, dy]) {
  /** @param {DrawnSeat} seat */
  const ahead = ({ x, y }) => (x - from.x) * dx + (y - from.y) * dy;
  /** @param {DrawnSeat} seat */
  const across = ({ x, y }) => Math.abs((x - from.x) * dy + (y - from.y) * dx);
  return seats
    .filter((seat) => ahead(seat) > 0)
    .sort((a, b) => across(a) - across(b) || ahead(a) - ahead(b))[0];
}
