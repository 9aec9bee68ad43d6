// Form fields and headers that several of the fleet's pages share.

import { consolePage, select, tabs } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { count, joined } from "../ui/format.js";

/** @import { Input, Schema } from "#api" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Bus, CrewMember, Route, StaffMember } from "./api.js" */
/** @import { Prices } from "./price-fields.js" */

const DUTIES = { driver: "Driver", conductor: "Conductor", attendant: "Attendant" };
const TIMETABLE_TABS = { schedules: "Schedules", routes: "Routes", imports: "GTFS uploads" };

/**
 * Chooses a vehicle, and shows the price fields of its zones.
 * @param {Bus[]} buses
 * @param {string | null | undefined} value
 * @param {Prices | undefined} prices
 * @param {string} [fieldName]
 */
export function busField(buses, value, prices, fieldName = "bus_id") {
  const options = buses.map(({ id, plate, name, capacity }) => ({
    value: id,
    label: joined(plate, name, `${capacity} places`),
  }));
  const element = select("Vehicle", { name: fieldName, value }, options);
  const update = () =>
    prices?.show(buses[element.querySelector("select")?.selectedIndex ?? 0].zones);
  element.addEventListener("change", update);
  update();
  return element;
}

/** @param {Schema<"Hall">[]} halls */
export function hallOptions(halls) {
  return halls.map(({ id, name, capacity }) => ({
    value: id,
    label: joined(name, count(capacity, "place")),
  }));
}

/** @param {Route[]} routes @param {string} [value] */
export function routeField(routes, value) {
  const options = routes.map(({ id, name }) => ({ value: id, label: name }));
  return select("Route", { name: "route_id", value }, options);
}

/** @param {StaffMember[]} staff @param {CrewMember[]} crew */
export function crewFields(staff, crew) {
  const duties = Object.entries(DUTIES).map(([value, label]) => ({ value, label }));
  const options = [{ value: "", label: "Not on board" }, ...duties];
  const fields = staff.map(({ user_id, full_name }) => {
    const value = crew.find((member) => member.user_id === user_id)?.duty ?? "";
    return select(full_name, { name: `crew-${user_id}`, value }, options);
  });
  return h("div", { class: "crew-fields", "data-field": "crew" }, ...fields);
}

/** @param {Record<string, string>} values @returns {CrewMember[]} */
export function readCrew(values) {
  return Object.entries(values)
    .filter(([name, duty]) => name.startsWith("crew-") && duty)
    .map(([name, duty]) => ({
      user_id: name.slice("crew-".length),
      duty: /** @type {Input<"Duty">} */ (duty),
    }));
}

/** What to add first, if there is no vehicle or no route. @param {Bus[]} buses @param {Route[]} [routes] */
export function prerequisite(buses, routes) {
  if (buses.length && routes?.length !== 0) return null;
  const [noun, href] = buses.length ? ["route", "routes/new"] : ["vehicle", "fleet/new"];
  const text = h("p", {}, `Trips need a ${noun}, and you have none yet.`);
  return h("div", "card spread wrap", text, linkButton(`Add ${noun}`, `#/console/${href}`));
}

/**
 * @param {keyof typeof TIMETABLE_TABS} current
 * @param {string} intro
 * @param {Child} action
 * @param {...Child} children
 */
export function timetablePage(current, intro, action, ...children) {
  const entries = Object.entries(TIMETABLE_TABS).map(([path, label]) => ({
    label,
    href: `#/console/${path}`,
    current: path === current,
  }));
  const header = { intro, actions: [action] };
  return consolePage(TIMETABLE_TABS[current], header, tabs("Timetable", entries), ...children);
}

/** The value of a datetime-local field for an instant. @param {string} time @param {string} timeZone */
export function toLocal(time, timeZone) {
  return new Date(time).toLocaleString("sv", { timeZone }).replace(" ", "T").slice(0, 16);
}

/** The instant of a datetime-local field's value. @param {string} value @param {string} timeZone */
export function fromLocal(value, timeZone) {
  const wall = Date.parse(`${value}Z`);
  /** @param {number} instant */
  const offset = (instant) =>
    Date.parse(`${toLocal(new Date(instant).toJSON(), timeZone)}Z`) - instant;
  // The offset can change within a day, so the one of the first estimate is checked again.
  return new Date(wall - offset(wall - offset(wall))).toISOString();
}

/** YYYY-MM-DD. @param {string} timeZone */
export function today(timeZone) {
  return toLocal(new Date().toJSON(), timeZone).slice(0, 10);
}
