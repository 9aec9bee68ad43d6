// The dialog that gives a trip another vehicle or hall. It applies only the plan that it shows.

import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { reloadWithWarning, select } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { write } from "./api.js";
import { BlockChoices } from "./block-choices.js";
import { PriceFields, busField, hallOptions } from "./fields.js";
import { OverlapConsent } from "./overlap.js";
import { consentTo } from "./planned-change.js";
import { planView } from "./swap-plan.js";

/** @import { Input, Schema } from "#api" */
/** @import { Bus, Trip } from "./api.js" */

/** @typedef {Schema<"SwapPlan">} SwapPlan */
/** @typedef {Omit<Input<"HallChangeRequest">, "hall_id">} Change */
/** @typedef {{id: string, unblock: string[]}} Target The choice, and the blocks to lift. */
/**
 * @typedef {object} LayoutSource
 * @property {string} title
 * @property {string} verb
 * @property {{zones: string[]}[]} choices
 * @property {HTMLElement} field Selects one of the choices, and shows the prices of its zones.
 * @property {HTMLElement} consent To an overlap, which the preview allows and applying refuses.
 * @property {BlockChoices} [blocks]
 * @property {(target: Target, body: Change) => Promise<{data: SwapPlan}>} preview
 * @property {(target: Target, body: Change) => Promise<{warning?: string | null}>} apply
 */

/** @param {Trip} trip @param {Bus[]} buses */
export function swapButton(trip, buses) {
  return button("Swap vehicle", () => openSwap(trip, buses));
}

/** @param {Trip} trip @param {Bus[]} buses */
function openSwap(trip, buses) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/vehicle`);
  const prices = new PriceFields(trip.currency, trip.prices);
  const overlap = new OverlapConsent();
  const blocks = new BlockChoices();
  openLayoutChange(trip, prices, {
    title: "Swap vehicle",
    verb: "Swap",
    choices: buses,
    field: busField(buses, null, prices),
    consent: overlap.element,
    blocks,
    preview: ({ id, unblock }, body) =>
      staffQuery(`${path}/preview`, { ...body, bus_id: id, unblock, if_vehicle_free: false }),
    apply: ({ id, unblock }, body) =>
      write("POST", path, {
        ...body,
        bus_id: id,
        unblock,
        if_vehicle_free: overlap.isMissing,
      }).catch(overlap.ask),
  });
}

/** @param {Trip} trip @param {Schema<"Hall">[]} halls */
export function openHallChange(trip, halls) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/hall`);
  const prices = new PriceFields(trip.currency, trip.prices, false);
  const field = select("Hall", { name: "hall_id" }, hallOptions(halls));
  const showPrices = () =>
    prices.show(halls[field.querySelector("select")?.selectedIndex ?? 0].zones);
  field.addEventListener("change", showPrices);
  showPrices();
  const overlap = new OverlapConsent();
  openLayoutChange(trip, prices, {
    title: "Apply a hall’s plan",
    verb: "Apply",
    choices: halls,
    field,
    consent: overlap.element,
    preview: ({ id: hall_id }, body) =>
      staffQuery(`${path}/preview`, { ...body, hall_id, if_hall_free: false }),
    apply: ({ id: hall_id }, body) =>
      write("POST", path, { ...body, hall_id, if_hall_free: overlap.isMissing }).catch(overlap.ask),
  });
}

/** @param {Trip} trip @param {PriceFields} prices @param {LayoutSource} source */
function openLayoutChange(trip, prices, source) {
  const zones = h("div", "stack");
  const choice = source.field.getElementsByTagName("select")[0];
  const showZones = () =>
    fill(zones, ...zoneFields(trip, source.choices[choice.selectedIndex].zones));
  choice.addEventListener("change", showZones);
  showZones();
  const request = () => {
    const chosen = [...zones.querySelectorAll("select")].filter((it) => it.value);
    return {
      target: { id: choice.value, unblock: source.blocks?.lifted ?? [] },
      zone_mapping: Object.fromEntries(chosen.map((it) => [it.dataset.zone, it.value])),
    };
  };
  const hint =
    trip.route_id &&
    trip.use_fare_table &&
    h("small", {}, "Changing a price takes this trip off its route’s fare table, if there is one.");
  openPreviewDialog(source.title, `${source.verb} and notify`, {
    fields: [source.field, zones],
    below: (outcome) => [source.blocks?.element, outcome, prices.element, hint, source.consent],
    request,
    // The prices do not affect who fits.
    preview: ({ target, zone_mapping }) =>
      source.preview(target, { zone_mapping, prices: [{ amount: 1 }] }),
    view(plan, { target }) {
      prices.follow(plan.zone_mapping);
      source.blocks?.show(plan.blocks);
      return planView(plan, target.unblock);
    },
    async apply({ target, zone_mapping }, plan, values) {
      const change = { zone_mapping, ...consentTo(plan, values), prices: prices.read(values) };
      reloadWithWarning((await source.apply(target, change)).warning);
    },
  });
}

/** A choice for each zone that the new layout lacks. @param {Trip} trip @param {string[]} zones */
function zoneFields(trip, zones) {
  const options = [
    { value: "", label: "Match automatically" },
    ...zones.map((value) => ({ value, label: value })),
  ];
  return trip.zones
    .filter((zone) => !zones.includes(zone))
    .map((zone) => select(`New zone for ${zone}`, { "data-zone": zone }, options));
}
