// The dialog that gives a trip another vehicle or hall. It applies only the plan that it shows.

import { hasCode } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { openDialog, reloadWithWarning, select } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, submitButton } from "../ui/form.js";
import { write } from "./api.js";
import { BlockChoices } from "./block-choices.js";
import { PriceFields, busField, hallOptions } from "./fields.js";
import { OverlapConsent } from "./overlap.js";
import { planView } from "./swap-plan.js";

/** @import { Input, Schema } from "#api" */
/** @import { Bus, Trip } from "./api.js" */

/** @typedef {Schema<"SwapPlan">} SwapPlan */
/** @typedef {Omit<Input<"HallChangeRequest">, "hall_id">} Change */
/**
 * @typedef {object} LayoutSource
 * @property {string} title
 * @property {string} verb
 * @property {{zones: string[]}[]} choices
 * @property {HTMLElement} field Selects one of the choices, and shows the prices of its zones.
 * @property {HTMLElement} consent To an overlap, which the preview allows and applying refuses.
 * @property {BlockChoices} [blocks]
 * @property {(id: string, body: Change) => Promise<{data: SwapPlan}>} preview
 * @property {(id: string, body: Change) => Promise<{warning?: string | null}>} apply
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
    preview: (bus_id, body) =>
      staffRequest("POST", `${path}/preview`, {
        body: { ...body, bus_id, unblock: blocks.lifted, if_vehicle_free: false },
      }),
    apply: (bus_id, body) =>
      write("POST", path, {
        ...body,
        bus_id,
        unblock: blocks.lifted,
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
    preview: (hall_id, body) =>
      staffRequest("POST", `${path}/preview`, { body: { ...body, hall_id, if_hall_free: false } }),
    apply: (hall_id, body) =>
      write("POST", path, { ...body, hall_id, if_hall_free: overlap.isMissing }).catch(overlap.ask),
  });
}

/** @param {Trip} trip @param {PriceFields} prices @param {LayoutSource} source */
function openLayoutChange(trip, prices, source) {
  const zones = h("div", "stack");
  const outcome = h("div", { class: "stack", role: "status" });
  const choice = source.field.getElementsByTagName("select")[0];
  const confirm = submitButton(`${source.verb} and notify`);
  const request = () => {
    const chosen = [...zones.querySelectorAll("select")].filter((it) => it.value);
    return { zone_mapping: Object.fromEntries(chosen.map((it) => [it.dataset.zone, it.value])) };
  };
  /** @type {SwapPlan | undefined} */
  let shown;
  let previews = 0;
  const preview = async () => {
    const own = ++previews;
    confirm.disabled = true;
    try {
      // The prices do not affect who fits.
      const body = { ...request(), prices: [{ amount: 1 }] };
      const { data } = await source.preview(choice.value, body);
      if (own !== previews) return;
      shown = data;
      prices.follow(data.zone_mapping);
      source.blocks?.show(data.blocks);
      fill(outcome, ...planView(data, source.blocks?.lifted));
      confirm.disabled = false;
    } catch (error) {
      if (own === previews) fill(outcome, h("p", "notice danger", describeError(error)));
    }
  };
  const showChoice = () => {
    fill(zones, ...zoneFields(trip, source.choices[choice.selectedIndex].zones));
    preview();
  };
  choice.addEventListener("change", showChoice);
  zones.addEventListener("change", preview);
  source.blocks?.element.addEventListener("change", preview);
  showChoice();
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const consent = { force: Boolean(values.force), plan_id: shown?.plan_id };
    try {
      const change = { ...request(), ...consent, prices: prices.read(values) };
      reloadWithWarning((await source.apply(choice.value, change)).warning);
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH") && !hasCode(error, "BOOKINGS_AFFECTED")) throw error;
      await preview();
      throw new Error(
        `The bookings have changed. Check the new plan, then ${source.verb.toLowerCase()} again.`,
        { cause: error },
      );
    }
  };
  const hint =
    trip.route_id &&
    trip.use_fare_table &&
    h("small", {}, "Changing a price takes this trip off its route’s fare table, if there is one.");
  const fields = [
    source.field,
    zones,
    source.blocks?.element,
    outcome,
    prices.element,
    hint,
    source.consent,
  ];
  openDialog(source.title, confirm, submit, fields);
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
