// The console's pages for seasons.

import { staffRequest } from "../console/api.js";
import { checkbox, confirmAction, consolePage, fieldRow, table, withNote } from "../console/ui.js";
import { go, read, write } from "../fleet/api.js";
import { priceOf } from "../fleet/price-list.js";
import { amountField, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { wholeList } from "../ui/paged-list.js";

/** @typedef {import("#api").Schema<"Season">} Season */

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Seasons",
    path: "/seasons",
    permission: "pricing",
    routes: [
      { path: /^\/seasons$/, page: seasonsPage },
      { path: /^\/seasons\/new$/, page: newSeasonPage },
    ],
  },
];

async function seasonsPage() {
  const list = table(
    "Seasons",
    [
      { label: "Title", cell: (it) => h("a", { href: `#/seasons/${it.id}` }, it.title) },
      { label: "Status", cell: status },
      { label: "Dates on sale", cell: (it) => `${it.shows.length} of ${it.dates}` },
      { label: "Prices", cell: priceText },
      { label: "Returned dates", cell: returnsText },
      { label: "Actions", cell: deleteButton },
    ],
    await read("/catalog/seasons"),
    "No seasons yet.",
  );
  const intro = "A season ticket has the same place on several dates, for one price.";
  const actions = [linkButton("Add season", "#/console/seasons/new")];
  return consolePage("Seasons", { intro, actions }, list);
}

/** @param {Season} season */
function status({ shows, pause }) {
  if (shows.length === 0) return h("span", "badge neutral", "Not on sale");
  if (!pause) return h("span", "badge success", "On sale");
  const links = shows
    .filter(({ id }) => pause.show_ids.includes(id))
    .map(({ id, starts_at, time_zones }) =>
      h("a", { href: `#/console/trips/${id}` }, dateAndTime(starts_at, time_zones[0])),
    );
  const cause = `Not sold because ${pause.reason}. Check the layout of:`;
  return withNote(h("span", "badge warning", "Paused"), cause, ...links);
}

/** @param {Season} season */
function priceText({ full_prices, currency }) {
  return joined(...full_prices.map(({ zone, amount }) => `${zone} ${money(amount, currency)}`));
}

/** @param {Season} season */
function returnsText({ prorated_returns }) {
  return prorated_returns ? "Refunded at their share" : "Kept dates cost single prices";
}

/** @param {Season} season */
function deleteButton({ id }) {
  const remove = () => write("DELETE", `/catalog/seasons/${id}`).then(() => go("/seasons"));
  return confirmAction("Delete season", "Its shows and its sold tickets stay.", remove);
}

/** @param {import("../console/frame.js").ConsoleContext} context */
async function newSeasonPage({ query }) {
  const q = query.get("q") ?? "";
  /** @param {string} paging */
  const find = (paging) =>
    staffRequest("GET", `/catalog/trips?${new URLSearchParams({ q, started: "false" })}&${paging}`);
  // The dates are chosen in one form, so the matches of a search are not split into pages.
  const found = q ? await wholeList(find) : (await find("per_page=100")).data;
  const trips = found.filter(({ state }) => state === "on_sale");
  const search = form(
    (values) => go(`/seasons/new?${new URLSearchParams(values)}`),
    field(
      "Find trips and shows",
      { name: "q", type: "search", maxlength: 200, value: query.get("q") },
      "Without a search, the next 100 are listed below.",
    ),
    submitButton("Search", "secondary"),
  );
  const back = { label: "Seasons", href: "#/console/seasons" };
  const intro = "Choose 2 to 64 dates with the same seats and zones.";
  const content = trips.length > 0 ? seasonForm(trips) : h("p", "muted", "Nothing is on sale.");
  return consolePage(
    "Add season",
    { back, intro },
    h("div", "card", search),
    h("div", "card", content),
  );
}

/** @param {import("../fleet/api.js").Trip[]} trips */
function seasonForm(trips) {
  const [chosen, prices] = [new Set(), h("div", { "data-field": "prices" })];
  /** The first chosen date, with the zones that are for sale on all of them. */
  const first = () => {
    const dates = trips.filter(({ id }) => chosen.has(id));
    const isForSale = (/** @type {string} */ zone) =>
      dates.every((date) => priceOf(date.prices, zone)?.for_sale !== false);
    return dates.length > 0 ? { ...dates[0], zones: dates[0].zones.filter(isForSale) } : null;
  };
  let shownZones = "";
  /** @param {string} id */
  const toggle = (id) => {
    if (!chosen.delete(id)) chosen.add(id);
    const { zones = [], currency = "" } = first() ?? {};
    if (shownZones === JSON.stringify([zones, currency])) return;
    shownZones = JSON.stringify([zones, currency]);
    const fields = zones.map((zone, index) =>
      amountField(`${zone}, all dates`, { name: `price-${index}`, currency }),
    );
    fill(prices, fieldRow(...fields));
  };
  const boxes = trips.map(({ id, title, starts_at, time_zones }) =>
    checkbox(joined(dateAndTime(starts_at, time_zones[0]), title), { onchange: () => toggle(id) }),
  );
  const element = form(
    async (values) => {
      const trip = first();
      if (!trip || chosen.size < 2) {
        throw new FormError("Choose at least two dates.", { field: "show_ids" });
      }
      const season = await write("POST", "/catalog/seasons", {
        title: values.title,
        show_ids: [...chosen],
        prices: trip.zones.map((zone, index) => ({
          zone,
          amount: readAmount(values[`price-${index}`], trip.currency),
        })),
        prorated_returns: Boolean(values.prorated_returns),
      });
      if (season.uncovered_dates) element.replaceWith(uncoveredNotice(season));
      else go("/seasons");
    },
    field("Title", { name: "title", required: "", maxlength: 200 }),
    h(
      "div",
      { class: "stack", role: "group", "aria-label": "Dates", "data-field": "show_ids" },
      ...boxes,
    ),
    prices,
    checkbox("Refund returned dates at their share of the price", { name: "prorated_returns" }),
    h("small", {}, "Otherwise the dates that a buyer keeps cost their single prices."),
    submitButton("Put on sale"),
  );
  return element;
}

/** @param {Season} season */
function uncoveredNotice({ shows, uncovered_dates }) {
  const dates = shows.flatMap(({ id, starts_at, time_zones }) => {
    const date = uncovered_dates?.find(({ show_id }) => show_id === id);
    if (!date) return [];
    const link = h("a", { href: `#/console/trips/${id}` }, dateAndTime(starts_at, time_zones[0]));
    const holders = joined(`${date.order_ids.length} season ticket(s)`, date.seats.join(", "));
    return [h("li", {}, link, `: ${holders}`)];
  });
  const text =
    "The season is on sale. Season tickets that were sold earlier do not include these dates, so " +
    "other buyers can take their seats. Block the seats to keep them for their holders.";
  return h("div", { role: "alert" }, h("p", {}, text), h("ul", {}, ...dates));
}
