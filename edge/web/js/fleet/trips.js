// The list of the organisation's trips and shows, and the form for a single trip.

import { currentUser } from "../api/session.js";
import { staffRequest } from "../console/api.js";
import { badge, checkbox, consolePage, fieldRow, table, tabs } from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { linkWith } from "../router.js";
import { h } from "../ui/dom.js";
import { field, form, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { go, readAll, write } from "./api.js";
import { busField, prerequisite, routeField, today } from "./fields.js";
import { usePricesOfRoute } from "./known-prices.js";
import { OverlapConsent } from "./overlap.js";
import { priceFields } from "./price-fields.js";
import { offSaleBadge } from "./price-review.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Trip } from "./api.js" */

/** @type {Record<Trip["state"], Parameters<typeof badge>>} */
const STATES = {
  on_sale: ["On sale", "success"],
  hidden: ["Draft", "neutral"],
  unpriced: ["Needs a price", "warning"],
  departed: ["Departed", "neutral"],
  cancelled: ["Cancelled", "danger"],
  removed: ["Removed", "neutral"],
};

/** @type {Record<string, Parameters<typeof badge>>} */
const RESTRICTED_SALES = {
  not_yet_open: ["Not on sale yet", "info"],
  paused: ["Sale paused", "warning"],
  closed: ["Sale closed", "neutral"],
};

/** What a link can limit the list to, by its parameter. */
const SUBJECTS = { bus_id: "vehicle", schedule_id: "schedule", route_id: "route" };

/** @param {Trip} trip */
export function stateBadge({ state, sale_state }) {
  const sale = RESTRICTED_SALES[sale_state ?? ""];
  if (state === "on_sale") {
    return sale_state ? badge(...(sale ?? STATES.on_sale)) : badge("Sale unknown", "warning");
  }
  const isUpcoming = state === "hidden" || state === "unpriced";
  return h("span", {}, badge(...STATES[state]), " ", isUpcoming && sale && badge(...sale));
}

/** @param {Trip["overrides"]} aspects */
export function aspectNames(aspects) {
  return new Intl.ListFormat("en-GB").format(aspects.map((name) => name.replace("_", " ")));
}

/** @param {Trip} trip */
export function ticketCount({ tickets, tickets_from_cluster, state }) {
  return tickets_from_cluster || state === "cancelled" ? `${tickets}` : `${tickets} (shop only)`;
}

/** @param {Trip} trip */
function titleCell(trip) {
  const { title, overrides, vehicle_conflict, hall_conflict } = trip;
  const offSale = offSaleBadge(trip);
  const own = overrides.length > 0 && h("div", "muted", `Own ${aspectNames(overrides)}`);
  return h(
    "div",
    {},
    title,
    own,
    offSale && h("div", {}, offSale),
    vehicle_conflict && h("div", {}, badge("Vehicle double-booked", "warning")),
    hall_conflict && h("div", {}, badge("Hall double-booked", "warning")),
  );
}

/** @param {Trip[]} trips @param {string} emptyText */
export function tripTable(trips, emptyText) {
  /** @param {Trip} trip */
  const start = ({ id, starts_at, time_zones }) =>
    h("a", { href: `#/console/trips/${id}` }, dateAndTime(starts_at, time_zones[0]) || "No time");
  return table(
    "Trips",
    [
      { label: "Starts", cell: start },
      { label: "Title", cell: titleCell },
      { label: "Vehicle or venue", cell: (trip) => trip.plate ?? trip.venue },
      { label: "Status", cell: stateBadge },
      { label: "Tickets", cell: ticketCount, numeric: true },
      { label: "Places", cell: (trip) => `${trip.capacity}`, numeric: true },
    ],
    trips,
    emptyText,
  );
}

/** @param {URLSearchParams} query @param {Record<string, string>} replacements */
function readTrips(query, replacements) {
  const search = new URLSearchParams({ ...Object.fromEntries(query), ...replacements });
  return staffRequest("GET", `/catalog/trips?${search}`);
}

/**
 * On a busy line, the trips that have left would fill the first pages. So they have a tab.
 * @param {URLSearchParams} query
 * @param {boolean} showsStarted
 */
async function periodTabs(query, showsStarted) {
  const { meta } = await readTrips(query, { started: "true", page: "1", per_page: "1" });
  if (meta.total === 0 && !showsStarted) return null;
  return tabs("Period", [
    { label: "Upcoming", href: linkWith({ started: "", page: "" }), current: !showsStarted },
    {
      label: `Under way or recent (${meta.total})`,
      href: linkWith({ started: "true", page: "" }),
      current: showsStarted,
    },
  ]);
}

/** @param {ConsoleContext} context */
export async function tripsPage({ query }) {
  const isOneDay = query.has("date");
  const showsStarted = query.get("started") === "true";
  /** @type {Record<string, string>} */
  const period = isOneDay ? {} : { started: `${showsStarted}` };
  const [{ rows, pager }, periods] = await Promise.all([
    pagedList(query, (page) => readTrips(query, { ...period, page })),
    !isOneDay && periodTabs(query, showsStarted),
  ]);
  const filter = form(
    ({ q, date, crew }) => {
      const values = { ...Object.fromEntries(query), page: "", started: "", q, date, crew };
      go(`/trips?${new URLSearchParams(Object.entries(values).filter(([, value]) => value))}`);
    },
    field("Title or stop", { name: "q", type: "search", maxlength: 200, value: query.get("q") }),
    field("Day", { name: "date", type: "date", max: "2999-12-31", value: query.get("date") }),
    checkbox("My duties", { name: "crew", value: currentUser()?.id, checked: query.has("crew") }),
    submitButton("Filter", "secondary"),
  );
  const actions = may("catalog")
    ? [
        linkButton("Add single trip", "#/console/trips/new", "secondary"),
        linkButton("Add schedule", "#/console/schedules/new"),
      ]
    : [];
  const subject = Object.entries(SUBJECTS).find(([name]) => query.has(name))?.[1];
  return consolePage(
    "Trips",
    {
      intro: subject ? `The trips of one ${subject}.` : "Times are local to the first stop.",
      actions,
    },
    h("div", "trip-filter", filter),
    periods,
    tripTable(rows, query.size ? "No trips match." : "No upcoming trips."),
    pager,
  );
}

/** @param {ConsoleContext} context */
export async function newTripPage({ org }) {
  const [buses, routes] = await Promise.all([
    readAll("/operator/buses"),
    readAll("/operator/routes"),
  ]);
  const header = { back: { label: "Trips", href: "#/console/trips" } };
  const missing = prerequisite(buses, routes);
  if (missing) return consolePage("Add single trip", header, missing);
  const prices = priceFields(org.currency);
  const route = routeField(routes);
  usePricesOfRoute(prices, route);
  const overlap = new OverlapConsent();
  const editor = form(
    async (values) => {
      const { route_id, bus_id, date, departure } = values;
      const body = {
        route_id,
        bus_id,
        date,
        departure,
        currency: prices.currency,
        prices: prices.read(values),
        if_vehicle_free: overlap.isMissing,
      };
      go(`/trips/${(await write("POST", "/catalog/trips", body).catch(overlap.ask)).id}`);
    },
    fieldRow(route, busField(buses, null, prices)),
    fieldRow(
      field("Day", { name: "date", type: "date", required: "", value: today(org.time_zone) }),
      field("Departure time", { name: "departure", type: "time", required: "" }),
    ),
    prices.element,
    h("small", {}, "These prices apply where the route’s fare table has no fare."),
    overlap.element,
    submitButton("Put on sale"),
  );
  return consolePage("Add single trip", header, h("div", "card", editor));
}
