// GTFS uploads: choosing a file, previewing its difference, and applying it.

import { staffCommand } from "../console/api.js";
import {
  badge,
  checkbox,
  consolePage,
  fieldRow,
  fileField,
  panel,
  select,
  stats,
  table,
} from "../console/ui.js";
import { h } from "../ui/dom.js";
import { field, form, linkButton, moneyButton, submitButton } from "../ui/form.js";
import { count, dateAndTime, dayText } from "../ui/format.js";
import { polledView } from "../ui/polled-view.js";
import { Preview } from "../ui/preview.js";
import { CONSEQUENCES, go, read, readAll, write } from "./api.js";
import { prerequisite, timetablePage, today } from "./fields.js";
import { acceptanceFields, closedTrips, readAcceptances } from "./import-closures.js";
import { ruleMatches } from "./import-rules.js";
import { saleFields } from "./import-sale.js";
import { inLocalTime, timeZoneOf } from "./import-times.js";
import { cannotSetPrices } from "./known-prices.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext, Org } from "../console/frame.js" */
/** @import { Bus } from "./api.js" */

/** @typedef {Schema<"TimetableDifference">} Difference */
/** @typedef {Schema<"TimetableImportDetails">} Import */

const STATES = /** @type {const} */ ({
  uploaded: ["Uploaded", "neutral"],
  previewing: ["Comparing", "info"],
  previewed: ["Ready to apply", "warning"],
  applying: ["Applying", "info"],
  applied: ["Applied", "success"],
  failed: ["Failed", "danger"],
});
/** @type {Record<string, string>} */
const STATUSES = {
  new: "New",
  changed: "Changed",
  vanished: "No longer runs",
  unchanged: "Unchanged",
  cancelled: "Cancelled earlier",
  unreadable: "Unreadable, stays on sale",
  uncovered: "Day not covered, stays on sale",
  ambiguous: "Ambiguous",
  past: "Already arrived",
  skipped: "Skipped by a rule",
};
const MAX_NEW_LISTED = 10;

/** @param {ConsoleContext} context */
export async function importsPage({ org }) {
  const imports = await readAll("/operator/imports");
  /** @type {File | undefined} */
  let archive;
  const name = { name: "name", required: "", maxlength: 20, value: imports[0]?.name ?? "main" };
  const upload = form(
    async ({ name, time_zone }) => {
      if (!archive) return;
      const query = new URLSearchParams({ name, ...(time_zone && { time_zone }) });
      go(`/imports/${(await staffCommand(`/operator/imports?${query}`, archive)).data.id}`);
    },
    fileField(
      "GTFS zip file",
      { name: "file", required: "" },
      (file) => (archive = file),
      "Up to 32 MB.",
    ),
    fieldRow(
      field("Timetable name", name, "Use the same name for every version of a feed."),
      field(
        "Time zone (optional)",
        { name: "time_zone" },
        "Replaces that of the feed, also in later versions. Enter “agency” to end that.",
      ),
    ),
    submitButton("Upload"),
  );
  const list = table(
    "Uploads",
    [
      { label: "Name", cell: (it) => h("a", { href: `#/console/imports/${it.id}` }, it.name) },
      { label: "Uploaded", cell: (it) => dateAndTime(it.created_at, org.time_zone) },
      { label: "Calendar", cell: ({ feed }) => calendarOf(feed) },
      { label: "Status", cell: (it) => badge(STATES[it.state][0], STATES[it.state][1]) },
    ],
    imports,
    "No uploads yet.",
  );
  const intro = "An upload changes nothing until you have seen the difference and applied it.";
  return timetablePage("imports", intro, null, h("div", "card", upload), list);
}

/** @param {ConsoleContext} context */
export async function importPage({ id, org, signal }) {
  const buses = await readAll("/operator/buses");
  // A new preview replaces the ended one even if it has the same settings and result.
  let submits = 0;
  return polledView(
    {
      /** @returns {Promise<Import>} */
      load: () => read(`/operator/imports/${id}`),
      key: (upload) => JSON.stringify([upload.state, upload.settings, upload.difference, submits]),
      isSettled: (upload) => !isRunning(upload),
      render: (upload, { reload }) =>
        importView(upload, buses, org, () => {
          submits++;
          return reload();
        }),
    },
    signal,
  );
}

/** @param {Import["feed"]} feed */
function calendarOf({ first_day, last_day }) {
  return `${dayText(first_day)} to ${dayText(last_day)}`;
}

/** @param {Import} upload */
function isRunning({ state }) {
  return state === "previewing" || state === "applying";
}

/** @param {Import} upload @param {Bus[]} buses @param {Org} org @param {() => Promise<void>} reload */
function importView(upload, buses, org, reload) {
  const { feed, state, error } = upload;
  const intro = `${count(feed.trips, "trip pattern")} from ${calendarOf(feed)} · ${feed.time_zones}`;
  const rows = `${count(feed.skipped_rows, "row")} skipped, ${feed.corrected_rows} corrected`;
  const warnings = feed.warnings.map((warning) => h("li", {}, warning));
  const progress =
    state === "applying" ? "Applying the timetable" : "Comparing with the trips on sale";
  return consolePage(
    `Timetable “${upload.name}”`,
    { back: { label: "GTFS uploads", href: "#/console/imports" }, intro },
    warnings.length > 0 &&
      h(
        "details",
        "notice warning feed-warnings",
        h("summary", {}, rows),
        h("ul", {}, ...warnings),
      ),
    unusedColumns(feed),
    error && h("p", "notice danger", `The import has failed: ${error}`),
    isRunning(upload) && h("p", "notice info", `${progress}. You can leave this page meanwhile.`),
    ...(isRunning(upload) ? [] : differenceAndSettings(upload, buses, org, reload)),
  );
}

/** @param {Import} upload @param {Bus[]} buses @param {Org} org @param {() => Promise<void>} reload */
function differenceAndSettings(upload, buses, org, reload) {
  const settings =
    prerequisite(buses) ?? panel("Days and prices", settingsForm(upload, buses, org, reload));
  const zone = timeZoneOf(upload.feed, org);
  const result = upload.difference && differencePanel(upload, upload.difference, zone, reload);
  if (!result || upload.state === "applied") return [result, settings];
  const preview = new Preview("You have changed the settings. Preview them again.", settings);
  const show = preview.begin();
  show(result);
  return [preview.element, settings];
}

/** @param {Import["feed"]} feed */
function unusedColumns(feed) {
  const files = Object.entries(feed.unused_columns ?? {});
  const items = files.map(([file, names]) => h("li", {}, `${file}: ${names.join(", ")}`));
  const summary = h(
    "summary",
    {},
    `${count(files.flatMap(([, it]) => it).length, "column")} not used`,
  );
  return (
    files.length > 0 && h("details", "notice info feed-warnings", summary, h("ul", {}, ...items))
  );
}

/** @param {Import} upload @param {Bus[]} buses @param {Org} org @param {() => Promise<void>} reload */
function settingsForm(upload, buses, org, reload) {
  const { id, feed, settings, difference, state } = upload;
  // Vehicles, prices and rules belong to the timetable. Days and consents belong to one upload.
  const sale = saleFields(upload.timetable_settings ?? settings, buses, org);
  if (!sale)
    return h("p", "notice warning", `This timetable has no prices yet. ${cannotSetPrices()}`);
  const accepted = state === "applied" ? [] : (settings?.sell_anyway ?? []);
  const now = today(org.time_zone);
  const isPast = feed.last_day < now;
  const from = settings?.from ?? (isPast || feed.first_day > now ? feed.first_day : now);
  const days = { name: "days", type: "number", min: 1, max: 366, required: "" };
  const shift = {
    name: "shift_to",
    type: "date",
    value: settings ? settings.shift_to : isPast && now,
  };
  const rename = { name: "rename", checked: settings?.rename_stops };
  const discard = { name: "discard", checked: settings?.discard_changes };
  const shorten = { name: "shorten", checked: settings?.shorten_rides };
  const ambiguous = [
    ...Object.entries(settings?.matches ?? {}).map(([trip, key]) => ({ trip, candidates: [key] })),
    ...(difference?.trips.filter((it) => it.candidates.length > 0) ?? []),
  ];
  const choices = ambiguous.map(({ trip, candidates }, index) =>
    select(`Departure of ${trip}`, { name: `match-${index}`, value: settings?.matches?.[trip] }, [
      { value: "", label: "Not decided" },
      ...candidates.map((value) => ({ value, label: value })),
    ]),
  );
  return form(
    async (values) => {
      const matches = ambiguous.map(({ trip }, index) => [trip, values[`match-${index}`]]);
      await write("POST", `/operator/imports/${id}/preview`, {
        ...sale.read(values),
        from: values.from,
        days: Number(values.days),
        shift_to: values.shift_to || null,
        rename_stops: Boolean(values.rename),
        discard_changes: Boolean(values.discard),
        shorten_rides: Boolean(values.shorten),
        sell_anyway: readAcceptances(values),
        matches: Object.fromEntries(matches.filter(([, key]) => key)),
      });
      await reload();
    },
    fieldRow(
      field("First day", { name: "from", type: "date", required: "", value: from }),
      field("Number of days", { ...days, value: settings?.days ?? 14 }),
      field("Move to (optional)", shift, "Sells the first day’s trips on this date."),
    ),
    ...sale.fields,
    checkbox("Stops were renamed: match them by position", rename),
    checkbox("Undo changes by staff, such as closed stops and other platforms", discard),
    checkbox("If a trip loses stops, shorten its rides without asking", shorten),
    ...acceptanceFields(difference, accepted),
    ...choices,
    submitButton("Preview changes", settings ? "secondary" : "primary"),
  );
}

/**
 * @param {Import} upload
 * @param {Difference} difference
 * @param {string} zone For the times.
 * @param {() => Promise<void>} reload
 */
function differencePanel({ id, state }, difference, zone, reload) {
  const { counts, bookings, retimed, shrunk, plan_id, errors, unreadable_rows, trips } = difference;
  const isApplied = state === "applied";
  const needsForce = bookings + shrunk > 0;
  const figures = Object.keys({ new: 0, changed: 0, vanished: 0, unchanged: 0, ...counts }).map(
    (status) => ({ label: STATUSES[status] ?? status, value: `${counts[status] ?? 0}` }),
  );
  let listedNew = 0;
  const listed = trips.filter(
    (it) => it.status !== "new" || it.error || ++listedNew <= MAX_NEW_LISTED,
  );
  const list = table(
    "Trips that differ",
    [
      { label: "Trip", cell: (it) => it.trip },
      { label: "Status", cell: (it) => STATUSES[it.status] ?? it.status },
      { label: "Changes", cell: (it) => changeList(it, zone) },
      { label: "Bookings affected", cell: (it) => `${it.bookings}`, numeric: true },
      { label: "Retimed", cell: (it) => `${it.retimed}`, numeric: true },
    ],
    listed,
    "The trips on sale match the feed.",
  );
  const apply = form(
    (values) =>
      write("POST", `/operator/imports/${id}/apply`, {
        force: Boolean(values.force),
        plan_id,
      }).then(reload),
    needsForce && checkbox("Change these bookings and allocations", { name: "force" }),
    moneyButton("Apply changes"),
  );
  const warning = `${count(bookings, "booking")} and ${count(shrunk, "allocation")} would lose seats or stops. Unless you agree below, their trips stay as they are, and the affected rides go off sale. ${CONSEQUENCES}`;
  return panel(
    isApplied ? "Applied" : "Preview",
    stats(figures),
    !isApplied && needsForce && h("p", "notice warning", warning),
    !isApplied &&
      retimed > 0 &&
      h(
        "p",
        "notice info",
        `${count(retimed, "booking")} would get other times. The passengers are notified.`,
      ),
    counts.ambiguous > 0 &&
      h(
        "p",
        "notice warning",
        "Choose the departure of each ambiguous trip below, and preview again.",
      ),
    ruleMatches(difference),
    closedTrips(difference, isApplied, zone),
    errors > 0 && h("p", "notice danger", `${count(errors, "trip")} could not be imported.`),
    unreadable_rows > 0 &&
      h("p", "notice warning", `${count(unreadable_rows, "trip pattern")} cannot be read.`),
    list,
    listed.length > 0 &&
      h("small", {}, `The table has the first trips of each status. Times are in ${zone}.`),
    isApplied ? h("div", {}, linkButton("See the trips", "#/console/trips", "secondary")) : apply,
  );
}

/** @param {Difference["trips"][number]} trip @param {string} zone */
function changeList({ details, error }, zone) {
  const lines = error ? [...details, error] : details;
  return h("div", {}, ...lines.map((line) => h("div", {}, inLocalTime(line, zone))));
}
