// The vehicle swap dialog. It applies only the plan that it shows.

import { hasCode } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { checkbox, openDialog, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { write } from "./api.js";
import { PriceFields, busField } from "./fields.js";
import { OverlapConsent } from "./overlap.js";

/** @import { Schema } from "#api" */
/** @import { Bus, Trip } from "./api.js" */

/** @typedef {Schema<"SwapPlan">} SwapPlan */

/** @param {Trip} trip @param {Bus[]} buses */
export function swapButton(trip, buses) {
  return button("Swap vehicle", () => openSwap(trip, buses));
}

/** @param {Trip} trip @param {Bus[]} buses */
function openSwap(trip, buses) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/vehicle`);
  const prices = new PriceFields(trip.currency, trip.prices);
  const [vehicle, zones] = [busField(buses, null, prices), h("div", "stack")];
  const outcome = h("div", { class: "stack", role: "status" });
  const choice = vehicle.getElementsByTagName("select")[0];
  const overlap = new OverlapConsent();
  const confirm = submitButton("Swap and notify");
  const request = () => {
    const chosen = [...zones.querySelectorAll("select")].filter((it) => it.value);
    const zone_mapping = Object.fromEntries(chosen.map((it) => [it.dataset.zone, it.value]));
    return { bus_id: choice.value, zone_mapping };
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
      const { data } = await staffRequest("POST", `${path}/preview`, { body });
      if (own !== previews) return;
      shown = data;
      prices.follow(data.zone_mapping);
      fill(outcome, ...planView(data));
      confirm.disabled = false;
    } catch (error) {
      if (own === previews) fill(outcome, h("p", "notice danger", describeError(error)));
    }
  };
  const showVehicle = () => {
    fill(zones, ...zoneFields(trip, buses[choice.selectedIndex]));
    preview();
  };
  choice.addEventListener("change", showVehicle);
  zones.addEventListener("change", preview);
  showVehicle();
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const consent = {
      force: Boolean(values.force),
      plan_id: shown?.plan_id,
      if_vehicle_free: overlap.isMissing,
    };
    try {
      await write("POST", path, { ...request(), ...consent, prices: prices.read(values) }).catch(
        overlap.ask,
      );
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH") && !hasCode(error, "BOOKINGS_AFFECTED")) throw error;
      await preview();
      throw new Error("The bookings have changed. Check the new plan, then swap again.");
    }
    reloadPage();
  };
  openDialog("Swap vehicle", confirm, submit, [
    vehicle,
    zones,
    outcome,
    prices.element,
    overlap.element,
  ]);
}

/** A choice for each zone that the vehicle lacks. @param {Trip} trip @param {Bus} bus */
function zoneFields(trip, bus) {
  const options = [
    { value: "", label: "Match automatically" },
    ...bus.zones.map((value) => ({ value, label: value })),
  ];
  return trip.zones
    .filter((zone) => !bus.zones.includes(zone))
    .map((zone) => select(`New zone for ${zone}`, { "data-zone": zone }, options));
}

/** @param {SwapPlan} plan */
function planView({ kept, moved, unfit, shrunk, moves, allocations, zone_mapping }) {
  const losses = moves.flatMap(({ seats, new_seats, unfit_reason, lost_attributes }) => {
    const from = seats.join(", ") || "Unnumbered places";
    if (unfit_reason) return `${from}: ${unfit_reason}`;
    const kinds = lost_attributes.join(" or ").replaceAll("_", "-");
    return kinds ? `${from} → ${new_seats.join(", ")}: no ${kinds} seat` : [];
  });
  const lines = [
    ...Object.entries(zone_mapping).map(([from, to]) => `Zone ${from} becomes ${to}`),
    ...losses,
    ...allocations.map(
      ({ channel, places, new_places }) =>
        `${channel ? `Channel ${channel}` : "A block"} keeps ${new_places} of ${count(places, "place")}`,
    ),
  ];
  const text = `${count(kept + moved + unfit, "booking")}: ${kept} with the same seats, ${moved} reseated, ${unfit} without a place.`;
  const consent = [
    unfit > 0 && `end and refund ${count(unfit, "booking")}`,
    shrunk > 0 && `shrink ${count(shrunk, "allocation")}`,
  ].filter(Boolean);
  return [
    h("p", `notice ${losses.length + shrunk > 0 ? "warning" : "info"}`, text),
    lines.length > 0 && h("ul", {}, ...lines.map((line) => h("li", {}, line))),
    consent.length > 0 &&
      checkbox(`Yes, ${consent.join(" and ")}`, { name: "force", required: "" }),
  ];
}
