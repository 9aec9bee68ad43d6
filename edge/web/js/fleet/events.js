// The organisation's events, and the shows of one.

import { PolicyFields } from "../after-sale/policy-fields.js";
import { staffQuery, staffRequest } from "../console/api.js";
import { ColumnForm } from "../console/column-form.js";
import {
  badge,
  checkbox,
  confirmAction,
  consolePage,
  dialogButton,
  fieldRow,
  fileField,
  panel,
  reloadWithWarning,
  select,
  table,
  textArea,
} from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { FormError, alertBox, describeError } from "../ui/errors.js";
import { readText } from "../ui/file-text.js";
import { fileWarnings } from "../ui/file-warnings.js";
import { field, form, labelled, linkButton, submitButton } from "../ui/form.js";
import { pagedList } from "../ui/paged-list.js";
import { Versioned } from "../ui/versioned.js";
import { go, read, readAll, write } from "./api.js";
import { fromLocal, hallOptions, toLocal } from "./fields.js";
import { usePricesOfEvent } from "./known-prices.js";
import { OverlapConsent } from "./overlap.js";
import { priceFields } from "./price-fields.js";
import { tripTable } from "./trips.js";

/** @import { MappedLayout } from "../console/column-form.js" */
/** @import { Schema } from "#api" */
/** @import { ConsoleContext, Org } from "../console/frame.js" */
/** @import { Prices } from "./price-fields.js" */

/** @typedef {Schema<"Event"> & {version: number}} SaleEvent */

/** Not a valid slug, so that no event can have it. */
const NEW = "_new";
const MAX_SLUG_LENGTH = 64;

export async function eventsPage() {
  const events = await readAll("/catalog/events");
  const list = table(
    "Events",
    [
      { label: "Name", cell: (it) => h("a", { href: `#/console/events/${it.slug}` }, it.name) },
      { label: "Venue", cell: (it) => it.venue },
      {
        label: "Status",
        cell: (it) => (it.status === "draft" ? badge("Draft") : badge("Published", "success")),
      },
    ],
    events,
    "No events yet.",
  );
  const actions = [linkButton("Add event", `#/console/events/${NEW}`)];
  return consolePage("Events", { intro: "An event groups shows at one venue.", actions }, list);
}

/** @param {ConsoleContext} context */
export async function eventPage({ id, org, query }) {
  const back = { label: "Events", href: "#/console/events" };
  if (id === NEW) return consolePage("Add event", { back }, h("div", "card", await eventForm(org)));
  const path = /** @type {const} */ (`/catalog/events/${id}`);
  const event = await read(path);
  const shows = await pagedList(query, (page) =>
    staffRequest("GET", `/catalog/trips?event_id=${event.id}&page=${page}`),
  );
  const remove = () => write("DELETE", path).then(() => go("/events"));
  const actions = [
    addShowButton(event, org, await readAll("/catalog/halls")),
    confirmAction(
      "Delete event",
      "Its shows go off sale. Cancel those with tickets first.",
      remove,
    ),
  ];
  return consolePage(
    event.name,
    { back, actions, intro: event.venue },
    tripTable(shows.rows, "No upcoming shows."),
    shows.pager,
    panel("Details", await eventForm(org, event)),
  );
}

/** @param {Org} org @param {SaleEvent} [event] */
async function eventForm({ time_zone, currency }, event) {
  const path = /** @type {const} */ (`/catalog/events/${event?.slug}`);
  const record = event && new Versioned(event, () => read(path));
  const policy = await PolicyFields.load(event && path, currency);
  const statuses = [
    { value: "published", label: "Published" },
    { value: "draft", label: "Draft" },
  ];
  const start = event?.sale_start_at && toLocal(event.sale_start_at, time_zone);
  // Not the time of the press, so that a second press sends the same request.
  const openedAt = new Date().toJSON();
  const limit = { name: "max_per_user", type: "number", min: 1, max: 1000, required: "" };
  const total = { name: "max_total_per_user", type: "number", min: 1, max: 10_000 };
  const name = h("input", { name: "name", required: "", maxlength: 200, value: event?.name });
  return form(
    async (values) => {
      const { others, save } = await policy.read(values);
      const body = {
        ...others,
        max_per_user: Number(values.max_per_user),
        max_total_per_user: values.max_total_per_user ? Number(values.max_total_per_user) : null,
        // The API cannot remove a start, but one in the past has the same effect.
        sale_start_at: values.sale_start_at
          ? fromLocal(values.sale_start_at, time_zone)
          : start && openedAt,
      };
      const saved = await (record
        ? record.save(({ version }) => write("PUT", path, { ...body, if_version: version }))
        : write("POST", "/catalog/events", body));
      await save(`/catalog/events/${saved.slug}`);
      go(`/events/${saved.slug}`);
    },
    fieldRow(
      labelled("Event name", name),
      field("Venue", { name: "venue", maxlength: 200, value: event?.venue }),
      !event && slugField(name),
    ),
    textArea("Description", { name: "description", maxlength: 10_000, value: event?.description }),
    fieldRow(
      select("Status", { name: "status", value: event?.status }, statuses),
      field("Sale starts (optional)", {
        name: "sale_start_at",
        type: "datetime-local",
        value: start,
      }),
      field("Tickets per buyer and show", { ...limit, value: event?.max_per_user ?? 4 }),
      field("Tickets per buyer for all shows (optional)", {
        ...total,
        value: event?.max_total_per_user,
      }),
    ),
    policy.element,
    submitButton("Save event", event ? "secondary" : "primary"),
  );
}

/** Follows the event's name until the user types another. @param {HTMLInputElement} name */
function slugField(name) {
  const slug = h("input", { name: "slug", required: "", maxlength: MAX_SLUG_LENGTH });
  let suggested = "";
  name.addEventListener("input", () => {
    if (slug.value !== suggested) return;
    const unaccented = name.value.toLowerCase().normalize("NFKD").replace(/\p{M}/gu, "");
    const words = unaccented.replaceAll("ß", "ss").match(/[a-z0-9]+/g) ?? [];
    suggested = words.join("-").slice(0, MAX_SLUG_LENGTH);
    slug.value = suggested;
  });
  const hint = "Lowercase letters, digits and hyphens. No two events in the shop have the same.";
  return labelled("Short name", slug, hint);
}

/**
 * A saved hall or a layout file. Shows the price fields of its zones.
 * @param {Schema<"Hall">[]} halls
 * @param {Prices} prices
 */
function layoutChooser(halls, prices) {
  const [problem, warnings] = [alertBox(), h("div", { hidden: true })];
  /** The layout whose zones have price fields. @type {MappedLayout | undefined} */
  let checked;
  let choices = 0;
  const columns = new ColumnForm(() => showZones(file.files?.[0]));
  /** @param {File | undefined} file */
  const showZones = async (file) => {
    const own = ++choices;
    checked = undefined;
    fill(problem);
    warnings.hidden = true;
    prices.show([]);
    if (!file) return;
    try {
      const body = { layout: columns.layout(await readText(file)) };
      const { data } = await staffQuery("/catalog/layouts/plan", body);
      if (own !== choices) return;
      checked = body.layout;
      prices.show(data.zones.map((zone) => zone.name));
      fill(warnings, fileWarnings(data.warnings)).hidden = !data.warnings;
    } catch (error) {
      if (own === choices) fill(problem, describeError(columns.offer(error)));
    }
  };
  const hint = "You then set a price for each of its zones. Save it under Halls to reuse it.";
  /** @param {File | undefined} file */
  const chooseFile = (file) => {
    columns.reset();
    showZones(file);
  };
  const upload = fileField("Layout file", { name: "layout", required: "" }, chooseFile, hint);
  const options = [...hallOptions(halls), { value: "", label: "Upload a file" }];
  const saved = select("Hall", { name: "hall_id" }, options);
  const [[file], [hall]] = [upload.querySelectorAll("input"), saved.querySelectorAll("select")];
  const showChoice = () => {
    saved.hidden = halls.length === 0;
    upload.hidden = file.disabled = hall.value !== "";
    chooseFile(hall.value ? undefined : file.files?.[0]);
    if (hall.value) prices.show(halls[hall.selectedIndex].zones);
  };
  hall.addEventListener("change", showChoice);
  showChoice();
  const chosen = () => {
    if (hall.value) return { hall_id: hall.value };
    if (!checked) {
      const reason = "Choose a valid layout file, then enter a fare for each zone.";
      throw new FormError(reason, { field: "layout" });
    }
    return { layout: checked };
  };
  return { fields: [saved, upload, problem, columns.element, warnings], chosen };
}

/** @param {SaleEvent} event @param {Org} org @param {Schema<"Hall">[]} halls */
function addShowButton({ id, slug }, { time_zone, currency }, halls) {
  const prices = priceFields(currency, [], false);
  usePricesOfEvent(prices, id);
  const layout = layoutChooser(halls, prices);
  const overlap = new OverlapConsent();
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const { warning } = await write("POST", `/catalog/events/${slug}/shows`, {
      starts_at: fromLocal(values.starts_at, time_zone),
      ends_at: values.ends_at ? fromLocal(values.ends_at, time_zone) : null,
      ...layout.chosen(),
      currency: prices.currency,
      prices: prices.read(values),
      waiting_room: Boolean(values.queue),
      if_hall_free: overlap.isMissing,
    }).catch(overlap.ask);
    reloadWithWarning(warning);
  };
  return dialogButton(
    "Add show",
    "Put on sale",
    submit,
    field("Start", { name: "starts_at", type: "datetime-local", required: "" }, time_zone),
    field("End (optional)", { name: "ends_at", type: "datetime-local" }),
    ...layout.fields,
    prices.element,
    checkbox("Buyers queue in a waiting room", { name: "queue" }),
    overlap.element,
  );
}
