// Selling one trip's tickets for cash or by card, or giving them away.

import { hasPassed } from "../api/clock.js";
import { hasCode, request } from "../api/http.js";
import { staffCommand } from "../console/api.js";
import { consolePage, panel } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { may } from "../orgs/roles.js";
import { announcePage, keepInUrl } from "../router.js";
import { activeChannels, counterSource, readMap } from "../seat-control/source.js";
import { LiveMap } from "../show/live.js";
import { passengerList } from "../show/passenger-list.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection } from "../show/selection.js";
import { keepLegsInUrl, outdatedStopsNotice, scheduleLine, stopPicker } from "../show/stops.js";
import { lineItems } from "../show/summary.js";
import { wheelchairOption } from "../show/wheelchair.js";
import { zoneList } from "../show/zones.js";
import { neverRefresh } from "../shown-again.js";
import { assign, fill, h, setText } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, submitButton } from "../ui/form.js";
import { count, money } from "../ui/format.js";
import { SALES, SELECTION_SCOPE, attemptKey, findSale } from "./attempt.js";
import { channelChooser, counterLegs, hasOpenRide, keepSourceInUrl } from "./choices.js";
import { earlierSale, newSale, recoveredSale } from "./outcome.js";

/** @typedef {import("#api").Schema<"CounterSale">} Sale */
/** @typedef {{sale: Sale, isRecovered: boolean}} Sold `isRecovered` if an earlier press made it. */
/** @typedef {import("#api").Schema<"PaymentMethod">} Method */

const BACK = { label: "Counter", href: "#/console/counter" };
const NOT_RECORDED =
  "The sale that got no answer is not recorded. Sell again: it will not be made twice.";
const UNFINISHED =
  "Your earlier attempt has not sold anything, but may hold its places for some minutes. Sell " +
  "again.";
const CLOSED = "No ride can be sold, because the stops are closed.";

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function salePage({ id, org, query, signal }) {
  const sale = encodeURIComponent(query.get("sale") ?? "");
  if (sale) return earlierSale(await read(`/operator/counter/sales/${sale}`), org.time_zone);
  // A change of the trip must not reload the page once it shows a result.
  neverRefresh(signal);
  const lostKey = attemptKey(id);
  const lost = lostKey && (await findSale(id, lostKey));
  if (lost) {
    if (!signal.aborted) keepInUrl({ sale: lost.booking.id });
    return recoveredSale(lost, org.time_zone);
  }
  const show = (await request("GET", `/shows/${id}`)).data;
  if (!hasOpenRide(show)) {
    return consolePage(show.title, { back: BACK }, h("p", "notice warning", CLOSED));
  }
  const { legs, isOutdated } = counterLegs(show, query);
  const channels = activeChannels(await readMap(show, legs)).map(({ name }) => name);
  const sold = new AbortController();
  const selling = AbortSignal.any([signal, sold.signal]);
  const live = new LiveMap(selling);
  const wheelchair = query.has("wheelchair");
  const availability = await live.load(show, legs, counterSource(undefined, wheelchair));
  const channel = query.get("channel") ?? "";
  const hasChannel = channels.includes(channel);
  // The stream begins with the places on general sale.
  if (hasChannel) await availability.setSource(counterSource(channel, wheelchair));
  keepLegsInUrl(availability, { isOutdated, signal: selling });
  keepSourceInUrl(availability, selling);
  const selection = new Selection(availability, [], SELECTION_SCOPE);
  /** @param {Sold} result */
  const onSold = ({ sale, isRecovered }) => {
    sold.abort();
    if (!signal.aborted) keepInUrl({ sale: sale.booking.id });
    announcePage(fill(page, isRecovered ? recoveredSale(sale, org.time_zone) : newSale(sale)));
  };
  const options = h(
    "div",
    "stack",
    zoneList(selection),
    passengerList(selection),
    wheelchairOption(availability, (needed) =>
      availability.setSource(counterSource(availability.source.channel, needed)),
    ),
  );
  const page = consolePage(
    show.title,
    { back: BACK },
    scheduleLine(availability),
    lostKey && h("p", "notice warning", NOT_RECORDED),
    isOutdated && outdatedStopsNotice(availability),
    channel && !hasChannel && h("p", "notice warning", `The channel ${channel} has ended.`),
    !show.event_id && show.stops.length > 2 && stopPicker(availability, true),
    channels.length > 0 && channelChooser(availability, channels),
    availability.map.seats.length > 0 && seatPicker(selection, live.badge, { title: "Seats" }),
    h("div", "counter", options, saleForm(selection, may("pricing"), onSold)),
  );
  return page;
}

/** @param {Selection} selection @param {boolean} mayGive @param {(result: Sold) => void} onSold */
function saleForm(selection, mayGive, onSold) {
  const { availability } = selection;
  const notice = h("p", { class: "notice warning", role: "status" });
  const [items, size, total] = [h("ul", "line-items"), h("span"), h("strong")];
  /** @param {Method} value @param {string} label @param {"secondary"} [kind] */
  const method = (value, label, kind) =>
    assign(submitButton(label, kind), { name: "method", value });
  const cash = method("cash", "Sell for cash");
  const card = method("terminal", "Sell by card", "secondary");
  const give = method("complimentary", "Give as complimentary", "secondary");
  selection.subscribe(() => {
    const { show, legs, map } = availability;
    const late = hasPassed(show.left_at[legs.from_stop]) ? "The start time has passed." : "";
    setText(notice, selection.notice || (map.frozen ? "The sale is paused." : late));
    setText(size, count(selection.size, "ticket"));
    setText(total, money(selection.total, show.currency));
    fill(items, ...lineItems(selection, "The passengers"));
    cash.disabled = card.disabled = give.disabled = selection.size === 0;
  });
  const content = form(
    (values) => sell(selection, values).then(onSold),
    field("Customer name (optional)", { name: "full_name", maxlength: 200, autocomplete: "off" }),
    nameFields(selection),
    field(
      "E-mail address (optional)",
      { name: "email", type: "email", autocomplete: "off" },
      "Gets the tickets, and any delay or cancellation.",
    ),
    h("p", { class: "spread total", role: "status" }, size, total),
    h("div", "toolbar", cash, card, mayGive && give),
  );
  return panel("Sale", notice, items, content);
}

/** A field stays with its seat while others are added and removed. @param {Selection} selection */
function nameFields(selection) {
  const list = h("div", "stack");
  const element = h("details", {}, h("summary", {}, "A name per ticket"), list);
  /** @type {Map<string, HTMLElement>} */
  const fields = new Map();
  let drawn = "";
  selection.subscribe(() => {
    const labels = nameLabels(selection);
    element.hidden = labels.length === 0;
    if (drawn === labels.join()) return;
    drawn = labels.join();
    for (const label of labels.filter((label) => !fields.has(label))) {
      fields.set(
        label,
        field(label, { name: encodeURI(label), maxlength: 200, autocomplete: "off" }),
      );
    }
    fill(list, ...labels.map((label) => fields.get(label)));
  });
  return element;
}

/** A single ticket has the customer's name. @param {Selection} selection */
function nameLabels({ availability, tickets }) {
  if (tickets.length < 2) return [];
  return tickets.map(
    ({ seat }, index) => `Name for ${seat ? availability.seatText(seat) : `ticket ${index + 1}`}`,
  );
}

/** @param {Selection} selection @param {Record<string, string>} values @returns {Promise<Sold>} */
async function sell(selection, values) {
  const { availability } = selection;
  const details = {
    method: /** @type {Method} */ (values.method),
    amount: values.method === "complimentary" ? 0 : selection.total,
    channel: availability.source.channel,
    full_name: values.full_name,
    email: values.email || null,
    names: nameLabels(selection).map((label) => values[encodeURI(label)]),
  };
  const lostKey = attemptKey(availability.show.id);
  try {
    const sale = await selection.submit((places, subject) =>
      staffCommand(SALES, { ...details, places }, subject),
    );
    return { sale, isRecovered: false };
  } catch (error) {
    if (hasCode(error, "PRICE_CHANGED")) await availability.setLegs(availability.legs);
    if (!lostKey || !hasCode(error, "IDEMPOTENCY_MISMATCH")) throw error;
    // The entries differ from those of the unanswered attempt, which has reached the shop.
    const sale = await findSale(availability.show.id, lostKey).catch(() => Promise.reject(error));
    if (!sale) throw new FormError(UNFINISHED, { cause: error });
    return { sale, isRecovered: true };
  }
}
