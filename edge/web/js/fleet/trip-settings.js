// A trip's prices and crew. Each form saves against the version that it showed.

import { checkbox, panel, table } from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { read, write } from "./api.js";
import { fareTableNotice } from "./fares.js";
import { crewFields, readCrew } from "./fields.js";
import { PriceFields } from "./price-fields.js";
import { keepDefault, priceOf } from "./price-list.js";
import { unusedPrices } from "./price-review.js";

/** @import { StaffMember, Trip } from "./api.js" */

/**
 * Saves one part of a trip, unless that part was changed elsewhere. Then reloads the page.
 * @param {Trip} trip
 * @param {"prices_version" | "crew_version"} key
 * @returns {(send: (version: number) => Promise<Trip>) => Promise<void>}
 */
function saverOf(trip, key) {
  /** @param {Trip} it */
  const part = (it) => ({ version: it[key] });
  const record = new Versioned(part(trip), () => read(`/catalog/trips/${trip.id}`).then(part));
  return (send) => record.save(({ version }) => send(version).then(part)).then(reloadPage);
}

/** @param {Trip} trip @param {boolean} mayEdit */
export async function pricePanel(trip, mayEdit) {
  const notice = await fareTableNotice(trip);
  const unpriced = trip.unpriced_zones.join(", ");
  const step = may("pricing")
    ? `Save a price for: ${unpriced}.`
    : `These have no price: ${unpriced}. ${whomToAsk("pricing")}`;
  return panel(
    "Prices",
    unpriced && h("p", "notice warning", `The zones have changed. ${step}`),
    notice,
    unusedPrices(trip),
    mayEdit ? priceForm(trip, Boolean(notice)) : priceTable(trip),
  );
}

/** @param {Trip} trip */
function priceTable({ zones, prices, currency, event_id }) {
  /** @param {string} zone @param {"amount" | "per_leg"} part */
  const amount = (zone, part) => {
    const price = priceOf(prices, zone);
    return price?.for_sale === false ? "Not for sale" : money(price?.[part] ?? 0, currency);
  };
  /** @param {string} zone */
  const perLeg = (zone) => amount(zone, "per_leg");
  return table(
    "Prices",
    [
      { label: "Zone", cell: (zone) => zone },
      { label: event_id ? "Price" : "Fare", cell: (zone) => amount(zone, "amount"), numeric: true },
      ...(event_id ? [] : [{ label: "Plus per leg", cell: perLeg, numeric: true }]),
    ],
    zones,
  );
}

/** @param {Trip} trip @param {boolean} hasFareTable */
function priceForm(trip, hasFareTable) {
  const prices = new PriceFields(trip.currency, trip.prices, !trip.event_id);
  const zones = [...trip.zones, ...trip.unpriced_zones];
  const lacksDefault = trip.state === "unpriced" && trip.unpriced_zones.length === 0;
  const save = saverOf(trip, "prices_version");
  return form(
    (values) => {
      const all = prices.read(values).map((it, n) => ({ ...it, zone: zones[n] ?? null }));
      const body = {
        prices: keepDefault(trip.prices, all),
        use_fare_table: hasFareTable ? Boolean(values.table) : undefined,
        if_names: trip.names_id,
      };
      prices.nameRows(body.prices);
      return save((if_prices_version) =>
        write("PUT", `/catalog/trips/${trip.id}`, { ...body, if_prices_version }),
      );
    },
    prices.show(lacksDefault ? [...zones, "New zones"] : zones),
    hasFareTable &&
      checkbox("Use the route’s fare table", { name: "table", checked: trip.use_fare_table }),
    submitButton("Save prices", "secondary"),
  );
}

/** @param {Trip} trip @param {boolean} mayAssign */
export async function crewPanel(trip, mayAssign) {
  const staff = await read("/orgs/staff");
  return panel("Crew", mayAssign ? crewForm(trip, staff) : crewTable(trip, staff));
}

/** @param {Trip} trip @param {StaffMember[]} staff */
function crewTable({ crew }, staff) {
  /** @param {string} id */
  const name = (id) => staff.find((member) => member.user_id === id)?.full_name;
  return table(
    "Crew",
    [
      { label: "Name", cell: (member) => name(member.user_id) },
      { label: "Duty", cell: (member) => member.duty },
    ],
    crew,
    "No crew is assigned.",
  );
}

/** @param {Trip} trip @param {StaffMember[]} staff */
function crewForm(trip, staff) {
  const save = saverOf(trip, "crew_version");
  return form(
    (values) =>
      save((if_version) =>
        write("PUT", `/catalog/trips/${trip.id}/crew`, { crew: readCrew(values), if_version }),
      ),
    crewFields(staff, trip.crew),
    submitButton("Save crew", "secondary"),
  );
}
