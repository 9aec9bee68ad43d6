// Finding and exporting orders.

import { ApiError } from "../api/http.js";
import { placeOf, statusBadge } from "../checkout/ticket.js";
import { download, staffRequest } from "../console/api.js";
import { consolePage, fieldRow, table, withNote } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { field, form, labelled, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";
import { pagedList, wholeList } from "../ui/paged-list.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"OrderMatch">} Match */

const DAY = { type: "date", min: "1970-01-01", max: "2999-12-31" };
/** @type {Record<string, string>} */
const FIELD_NAMES = { q: "The search text", from: "The first day", to: "The last day" };

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function orderListPage({ query, org }) {
  const { q = "", show = "", day = "", from = "", to = "" } = Object.fromEntries(query);
  const filter = withoutBlanks({ q, show_id: show, from, to });
  const [trip, found] = await Promise.all([
    tripFields(show, day),
    results(filter, query, org.time_zone),
  ]);
  const search = form(
    (values) => location.assign(`#/console/orders?${withoutBlanks(values)}`),
    h(
      "div",
      "filters",
      field("Reference, e-mail address or name", {
        name: "q",
        type: "search",
        maxlength: 254,
        value: q,
      }),
      submitButton("Search"),
    ),
    fieldRow(
      ...trip,
      field("Ordered from", { ...DAY, name: "from", value: from }),
      field("Ordered until", { ...DAY, name: "to", value: to }),
    ),
  );
  const save = form(
    () => download(`/operator/orders.csv?unticketed=true&${filter}`, "orders.csv"),
    submitButton("Export as CSV", "secondary"),
  );
  const intro = "Newest first. To find a name, also choose the trip or show.";
  return consolePage("Orders", { intro, actions: [save] }, search, ...found);
}

/** @param {Record<string, string>} values */
function withoutBlanks(values) {
  return new URLSearchParams(Object.entries(values).filter(([, value]) => value.trim()));
}

/**
 * A choice among the next trips, or among those of one day.
 * @param {string} selected
 * @param {string} day
 */
async function tripFields(selected, day) {
  const choice = h("select", { name: "show" });
  const input = h("input", { ...DAY, name: "day", value: day });
  /** @param {string} keep */
  const load = async (keep) => {
    const date = input.value;
    const { trips, isCut } = await tripsOf(date);
    if (keep && !trips.some(({ id }) => id === keep)) {
      trips.unshift((await staffRequest("GET", `/catalog/trips/${encodeURIComponent(keep)}`)).data);
    }
    const options = trips.map(({ id, title, starts_at, time_zones }) =>
      h(
        "option",
        { value: id, selected: id === keep },
        joined(title, dateAndTime(starts_at, time_zones[0])),
      ),
    );
    if (isCut) options.push(h("option", { disabled: true }, "For a later one, choose its day"));
    if (date === input.value) fill(choice, h("option", { value: "" }, "Any"), ...options);
  };
  input.addEventListener("change", () => {
    if (!input.validity.valid) return;
    load("").catch((error) => fill(choice, h("option", { value: "" }, describeError(error))));
  });
  await load(selected);
  return [labelled("Trip or show", choice), labelled("List the trips of", input)];
}

/** All trips of a day, or without one the next trips. @param {string} date */
async function tripsOf(date) {
  /** @param {string} paging */
  const read = (paging) =>
    staffRequest("GET", `/catalog/trips?${withoutBlanks({ date })}&${paging}`);
  if (date) return { trips: await wholeList(read), isCut: false };
  const { data, meta } = await read("started=false&per_page=100");
  return { trips: data, isCut: meta.total > data.length };
}

/** @param {URLSearchParams} filter @param {URLSearchParams} query @param {string} timeZone */
async function results(filter, query, timeZone) {
  try {
    const { rows, pager } = await pagedList(query, (page) =>
      staffRequest("GET", `/operator/orders?${filter}&page=${page}`),
    );
    return [matchTable(rows, timeZone), pager];
  } catch (error) {
    if (!(error instanceof ApiError) || !FIELD_NAMES[error.field ?? ""]) throw error;
    const text = error.message.replace(/^\w+:?/, FIELD_NAMES[error.field ?? ""]);
    return [h("p", { class: "notice warning", role: "alert" }, `${text}.`)];
  }
}

/** @param {Match[]} matches @param {string} timeZone */
function matchTable(matches, timeZone) {
  /** @param {Match} match */
  const order = ({ booking: { order_reference, created_at } }) =>
    withNote(
      h("a", { href: `#/console/orders/${order_reference}` }, order_reference),
      dateAndTime(created_at, timeZone),
    );
  /** @param {Match} match */
  const trip = ({ booking }) =>
    withNote(
      booking.title,
      placeOf(booking),
      dateAndTime(booking.departs_at, booking.time_zones[0]),
    );
  /** @param {Match} match */
  const total = ({ booking: { amount, currency, quantity } }) =>
    withNote(money(amount, currency), count(quantity, "ticket"));
  return table(
    "Orders",
    [
      { label: "Order", cell: order },
      { label: "Buyer", cell: ({ buyer }) => withNote(buyer.name || "No name", buyer.email) },
      { label: "For", cell: trip },
      { label: "Status", cell: ({ booking }) => statusBadge(booking) },
      { label: "Total", cell: total, numeric: true },
    ],
    matches,
    "No orders match.",
  );
}
