// A card with the seat map. The selection belongs to the page; the picker shows it.

import { definePicker } from "../../picker/picker.js";
import { h } from "../ui/dom.js";
import { LOCALE } from "../ui/format.js";

/** @import { Choice } from "../../picker/index.js" */
/** @import { Availability } from "./availability.js" */
/** @import { Selection } from "./selection.js" */

definePicker();

const MAX_VEHICLE_ROW = 8;

/**
 * @param {Selection} selection
 * @param {HTMLElement} connection
 * @param {object} [options]
 * @param {string} [options.title]
 * @param {Record<string, string>} [options.texts]
 * @param {boolean} [options.staff] Shows why a seat is not free.
 * @param {boolean} [options.singleSeats] Offers neither standing places nor whole tables.
 * @param {() => Map<string, string>} [options.fixed] The buyer's seats that cannot be changed here,
 *   each with the reason.
 * @param {(seat: string) => void} [options.onSoldSeat] Makes the sold seats clickable.
 */
export function seatPicker(selection, connection, options = {}) {
  const {
    title = "Choose your seats",
    texts = {},
    staff,
    singleSeats,
    fixed,
    onSoldSeat,
  } = options;
  const { availability, own } = selection;
  const picker = h("seatgrid-picker", {
    "map-only": true,
    staff,
    inspect: Boolean(onSoldSeat),
    vehicle: isVehicle(availability),
    currency: availability.show.currency,
    locale: LOCALE,
  });
  picker.texts = texts;
  availability.subscribe(() => {
    const { plan, seats, zones, rules } = availability.map;
    picker.plan = plan.document;
    picker.prices = Object.fromEntries(
      availability.fares.map(({ zone }) => [zone, availability.price(zone)]),
    );
    picker.availability = {
      states: seats.map(({ state }) => state[0]),
      zones: zones.map(({ name, totals }) => ({
        name,
        free: totals.free,
        for_sale: availability.isForSale(name),
      })),
      rules: { whole_units: !singleSeats && Boolean(rules.whole_units) },
    };
  });
  selection.subscribe(() => {
    const { seats, zone, quantity } = selection.choice;
    const others = [...(fixed?.().keys() ?? [])];
    const quantities = own.quantity ? { [own.zone]: own.quantity } : {};
    picker.own = { seats: [...own.seats, ...others], quantities };
    picker.selected = [...seats, ...others];
    picker.quantities = quantity ? { [zone]: quantity } : {};
  });
  picker.addEventListener("seatgrid-inspect", ({ detail }) => onSoldSeat?.(detail.seat));
  picker.addEventListener("seatgrid-select", (event) => {
    event.preventDefault();
    const zone = increasedZone(selection, event.detail);
    const [{ seats }, reasons] = [event.detail, fixed?.() ?? new Map()];
    const refused = [...reasons.keys()].find((seat) => !seats.includes(seat));
    if (refused) selection.explain(reasons.get(refused));
    else if (zone === undefined) selection.chooseSeats(seats.filter((it) => !reasons.has(it)));
    else if (!singleSeats) selection.changeQuantity(zone, 1);
  });
  return h("section", "card stack", h("div", "spread", h("h2", {}, title), connection), picker);
}

/** @param {Selection} selection @param {Choice} choice */
function increasedZone(selection, { quantities }) {
  return Object.keys(quantities).find((zone) => quantities[zone] > selection.quantityIn(zone));
}

/** A hall can also be published without an event. @param {Availability} availability */
function isVehicle({ show, map: { plan } }) {
  const isNarrow = plan.rows.every(({ seats }) => seats.length <= MAX_VEHICLE_ROW);
  return !show.event_id && isNarrow && plan.shapes.every(({ kind }) => kind !== "stage");
}
