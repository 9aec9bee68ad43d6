// The dialog that gives a trip another vehicle or hall. It applies only the plan that it shows.

import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { reloadWithWarning, select } from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { fill, h } from "../ui/dom.js";
import { write } from "./api.js";
import { BlockChoices } from "./block-choices.js";
import { busField, hallOptions } from "./fields.js";
import { PriceFields } from "./price-fields.js";
import { OverlapConsent } from "./overlap.js";
import { consentTo } from "./planned-change.js";
import { planView } from "./swap-plan.js";

/** @import { Input, Schema } from "#api" */
/** @import { Bus, Trip } from "./api.js" */

/** @typedef {Schema<"SwapPlan">} SwapPlan */
/** @typedef {Omit<Input<"HallChangeRequest">, "hall_id">} Change */
/**
 * @typedef {object} Target
 * @property {string} id The choice.
 * @property {string[]} unblock The blocks to lift.
 * @property {{zone: string, to: string}[]} other_zones
 */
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

/** The two prefixes of a zone field's value. */
const RENAME = "rename:";
const MOVE = "move:";

/** @param {Trip} trip @param {Bus[]} buses */
export function openSwap(trip, buses) {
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
    preview: ({ id, ...rest }, body) =>
      staffQuery(`${path}/preview`, { ...body, ...rest, bus_id: id, if_vehicle_free: false }),
    apply: ({ id, ...rest }, body) =>
      write("POST", path, {
        ...body,
        ...rest,
        bus_id: id,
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
  // Other roles send no prices. The server then keeps them, and leaves a new zone off sale.
  const setsPrices = may("pricing");
  /** @param {Record<string, string>} values */
  const request = (values) => {
    const other_zones = chosenZones(zones, MOVE).map(([zone, to]) => ({ zone, to }));
    return {
      target: { id: choice.value, unblock: source.blocks?.lifted ?? [], other_zones },
      zone_mapping: Object.fromEntries(chosenZones(zones, RENAME)),
      // They decide what a move to another zone refunds.
      prices: setsPrices ? prices.readSoFar(values) : null,
    };
  };
  const hint =
    trip.route_id &&
    trip.use_fare_table &&
    h("small", {}, "Changing a price takes this trip off its route’s fare table, if there is one.");
  const priceFields = setsPrices ? [prices.element, hint] : [];
  openPreviewDialog(source.title, `${source.verb} and notify`, {
    fields: [source.field, zones],
    below: (outcome) => [source.blocks?.element, ...priceFields, outcome, source.consent],
    request,
    preview: ({ target, ...change }) => source.preview(target, change),
    view(plan, { target }) {
      prices.follow(plan.zone_mapping);
      source.blocks?.show(plan.blocks);
      return planView(plan, target.unblock);
    },
    async apply({ target, zone_mapping }, plan, values) {
      const entered = setsPrices ? prices.read(values) : null;
      const change = { zone_mapping, ...consentTo(plan, values), prices: entered };
      reloadWithWarning((await source.apply(target, change)).warning);
    },
  });
}

/** A choice for each zone that the new layout lacks. @param {Trip} trip @param {string[]} zones */
function zoneFields(trip, zones) {
  const isHall = Boolean(trip.event_id);
  // Passengers of a renamed zone count as having what they bought, and get no refund. So a
  // vehicle's zone cannot be renamed to one that the trip has already.
  const newNames = zones.filter((zone) => isHall || !trip.zones.includes(zone));
  const options = [
    { value: "", label: "Match automatically" },
    ...newNames.map((zone) => ({ value: RENAME + zone, label: `Is now called ${zone}` })),
    ...(isHall ? [] : zones).map((zone) => ({
      value: MOVE + zone,
      label: `Move to ${zone}, and refund a lower fare`,
    })),
  ];
  return trip.zones
    .filter((zone) => !zones.includes(zone))
    .map((zone) => select(`New zone for ${zone}`, { "data-zone": zone }, options));
}

/**
 * @param {HTMLElement} fields
 * @param {string} kind `RENAME` or `MOVE`.
 * @returns {[string, string][]} The old and the new zone.
 */
function chosenZones(fields, kind) {
  return [...fields.querySelectorAll("select")]
    .filter(({ value }) => value.startsWith(kind))
    .map(({ dataset, value }) => [dataset.zone ?? "", value.slice(kind.length)]);
}
