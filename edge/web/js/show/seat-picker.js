// The seat map with its deck switch, zoom and legend.

import { fill, h, setText } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { joined } from "../ui/format.js";
import { DeckPlan, extent } from "./deck-plan.js";
import { arrangeDecks } from "./decks.js";

/** @import { Deck } from "./decks.js" */
/** @import { Selection } from "./selection.js" */

/** Seats drawn smaller than this are hard to tap, so zooming is offered. */
const COMFORTABLE_SCALE = 0.7;
/** A plan that would be smaller than this starts zoomed in. */
const MIN_SCALE = 0.33;
const MIN_SIDEWAYS_WIDTH_PX = 520;

/**
 * @param {Selection} selection
 * @param {HTMLElement} connection
 * @param {AbortSignal} signal
 * @param {{title?: string, states?: Record<string, string>}} [labels] `states` has the legend's
 *   entries for seats that are not free, by class.
 */
export function seatPicker(selection, connection, signal, labels = {}) {
  const { title = "Choose your seats", states = { taken: "Taken" } } = labels;
  const { map, show } = selection.availability;
  const isVenue = show.event_id !== null;
  const decks = arrangeDecks(map.seats, isVenue);
  const preferred = selection.seats[0] ?? map.seats.find((seat) => seat.state === "free");
  let deck = decks.find(({ seats }) => seats.includes(preferred?.name)) ?? decks[0];
  const viewport = h("div", `map-viewport ${isVenue ? "venue" : "vehicle"}`);
  const caption = h("small", { class: "map-caption", "aria-hidden": true });
  const zoom = button("Zoom in", () => setZoom(!viewport.classList.contains("zoomed")));
  /** @type {DeckPlan | undefined} */
  let plan;
  let width = 0;

  /** @param {boolean} zoomed */
  function setZoom(zoomed) {
    viewport.classList.toggle("zoomed", zoomed);
    viewport.scrollLeft = (viewport.scrollWidth - viewport.clientWidth) / 2;
    setText(zoom, zoomed ? "Zoom out" : "Zoom in");
  }

  function draw() {
    if (plan?.deck === deck && width === viewport.offsetWidth) return;
    width = viewport.offsetWidth;
    const needed = Math.max(MIN_SIDEWAYS_WIDTH_PX, extent(deck.rows.length) * COMFORTABLE_SCALE);
    const sideways = !isVenue && deck.width <= deck.rows.length && width >= needed;
    if (plan?.deck !== deck || plan.sideways !== sideways) {
      plan = new DeckPlan(deck, sideways, selection, caption);
      fill(viewport, plan.element).classList.toggle("sideways", sideways);
    }
    zoom.hidden = width / plan.width >= COMFORTABLE_SCALE;
    setZoom(width / plan.width < MIN_SCALE);
  }

  const resizes = new ResizeObserver(() => requestAnimationFrame(draw));
  resizes.observe(viewport);
  signal.addEventListener("abort", () => resizes.disconnect());
  selection.subscribe(() => plan?.update());
  const options = decks.map((option) =>
    deckOption(option, option === deck, selection, () => {
      deck = option;
      draw();
    }),
  );
  return h(
    "section",
    "card stack",
    h("div", "spread", h("h2", {}, title), connection),
    decks.length > 1 &&
      h("div", { class: "decks", role: "radiogroup", "aria-label": "Area" }, ...options),
    h("div", "spread", legend(selection, states), zoom),
    isVenue && h("p", "venue-front", "Front"),
    viewport,
    caption,
  );
}

/**
 * @param {Deck} deck
 * @param {boolean} checked
 * @param {Selection} selection
 * @param {() => void} onchange
 */
function deckOption({ name, zones, seats }, checked, selection, onchange) {
  const stock = h("small");
  selection.subscribe(() => {
    const free = seats.filter((seat) => selection.availability.seats.get(seat)?.state === "free");
    setText(stock, `${free.length} free`);
  });
  return h(
    "label",
    {},
    h("input", { type: "radio", name: "deck", checked, onchange }),
    h("strong", {}, name),
    h("small", {}, joined(...zones)),
    stock,
  );
}

/** @param {Selection} selection @param {Record<string, string>} states */
function legend({ availability }, states) {
  /** @param {string} look @param {string} label */
  const entry = (look, label) => h("li", {}, h("span", `swatch ${look}`), label);
  const { zones, seats } = availability.map;
  const seated = zones.filter((zone) => !zone.general_admission);
  const list = h("ul", { class: "legend", "aria-label": "Legend" });
  availability.subscribe(() =>
    fill(
      list,
      ...seated.map(({ name }) =>
        entry(availability.colorClass(name), `${name} ${availability.priceText(name)}`),
      ),
      entry("selected", "Selected"),
      ...Object.entries(states).map(([look, label]) => entry(look, label)),
      seats.some((seat) => seat.attributes.includes("accessible")) && entry("dot", "Accessible"),
    ),
  );
  return list;
}
