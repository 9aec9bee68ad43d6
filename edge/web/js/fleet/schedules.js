// The list of recurring schedules, and the form that adds or edits one.

import { PolicyFields } from "../after-sale/policy-fields.js";
import { staffQuery } from "../console/api.js";
import { badge, checkbox, confirmAction, consolePage, fieldRow, table } from "../console/ui.js";
import { capitalised, may } from "../orgs/roles.js";
import { readDates } from "../ui/dates.js";
import { h } from "../ui/dom.js";
import { field, form, linkButton, parsedField, submitButton } from "../ui/form.js";
import { dayText } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { askingToForce, go, read, readAll, write } from "./api.js";
import { ClassFields, classList } from "./class-fields.js";
import {
  busField,
  crewFields,
  prerequisite,
  readCrew,
  routeField,
  timetablePage,
  today,
} from "./fields.js";
import { usePricesOfRoute } from "./known-prices.js";
import { OverlapConsent } from "./overlap.js";
import { priceFields } from "./price-fields.js";
import { saveTimetableChange } from "./timetable-change.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext, Org } from "../console/frame.js" */
/** @import { Bus, Route, StaffMember } from "./api.js" */

/** @typedef {Schema<"Schedule">} Schedule */

const WEEKDAYS = /** @type {const} */ (["mon", "tue", "wed", "thu", "fri", "sat", "sun"]);

export async function schedulesPage() {
  const schedules = await readAll("/operator/schedules");
  schedules.sort(
    (a, b) => a.route.localeCompare(b.route) || a.departure.localeCompare(b.departure),
  );
  /** @param {Schedule} schedule */
  const days = ({ weekdays }) =>
    weekdays.length === WEEKDAYS.length
      ? "Daily"
      : WEEKDAYS.filter((day) => weekdays.includes(day))
          .map(capitalised)
          .join(", ");
  const list = table(
    "Schedules",
    [
      { label: "Route", cell: (it) => h("a", { href: `#/console/schedules/${it.id}` }, it.route) },
      { label: "Departs", cell: (it) => it.departure },
      { label: "Days", cell: days },
      { label: "Until", cell: (it) => (it.last_day ? dayText(it.last_day) : "No end") },
      { label: "Status", cell: status },
      { label: "Trips on sale", cell: (it) => `${it.trips}`, numeric: true },
    ],
    schedules,
    "No schedules yet.",
  );
  const intro = "A schedule puts one departure on sale, day after day.";
  const action = linkButton("Add schedule", "#/console/schedules/new");
  return timetablePage("schedules", intro, action, list);
}

/** @param {Schedule} schedule */
function status({ problem, up_to_date }) {
  if (problem) return badge("Needs attention", "danger");
  return up_to_date ? badge("Up to date", "success") : badge("Updating", "info");
}

/** @param {ConsoleContext} context */
export async function schedulePage({ id, org }) {
  const path = /** @type {const} */ (`/operator/schedules/${id}`);
  const [buses, routes, staff] = await Promise.all([
    readAll("/operator/buses"),
    readAll("/operator/routes"),
    read("/orgs/staff"),
  ]);
  const schedule = id === "new" ? undefined : await read(path);
  const back = { label: "Schedules", href: "#/console/schedules" };
  const missing = prerequisite(buses, routes);
  if (missing) return consolePage("Add schedule", { back }, missing);
  const editor = await scheduleForm(schedule, org, { buses, routes, staff });
  const done = () => go("/schedules");
  const remove = () =>
    askingToForce(({ force, plan_id = "" }) =>
      write("DELETE", `${path}?force=${force}&plan_id=${plan_id}`).then(done),
    );
  const actions = schedule && [
    linkButton("Trips", `#/console/trips?schedule_id=${id}`, "secondary"),
    confirmAction("Delete schedule", "Its upcoming trips are taken off sale.", remove),
  ];
  const intro = schedule && "Changes reach its upcoming trips, and their passengers are notified.";
  const problem = `Not up to date: ${schedule?.problem}. Save the schedule to review the change.`;
  return consolePage(
    schedule ? `${schedule.route}, ${schedule.departure}` : "Add schedule",
    { back, actions, intro },
    schedule?.problem && h("p", "notice danger", problem),
    h("div", "card", editor),
  );
}

/**
 * @param {Schedule | undefined} schedule
 * @param {Org} org
 * @param {{buses: Bus[], routes: Route[], staff: StaffMember[]}} choices
 */
async function scheduleForm(schedule, org, { buses, routes, staff }) {
  const path = /** @type {const} */ (`/operator/schedules/${schedule?.id}`);
  const record = schedule && new Versioned(schedule, () => read(path));
  const currency = schedule?.currency ?? org.currency;
  const prices = priceFields(currency, schedule?.prices);
  const route = routeField(routes, schedule?.route_id);
  usePricesOfRoute(prices, route, schedule);
  const zones = [...new Set(buses.flatMap((bus) => bus.zones))];
  const classes = may("pricing") ? new ClassFields(currency, zones, schedule?.classes) : undefined;
  const policy = await PolicyFields.load(schedule && path, currency);
  const overlap = new OverlapConsent();
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const body = {
      ...definition(values),
      currency: prices.currency,
      prices: prices.read(values, schedule?.prices),
      classes: classes?.read(values),
      if_vehicle_free: overlap.isMissing,
    };
    const { save } = await policy.read(values);
    const finish = (/** @type {Schedule} */ saved) =>
      save(`/operator/schedules/${saved.id}`).then(() => go("/schedules"));
    if (!record) return write("POST", "/operator/schedules", body).catch(overlap.ask).then(finish);
    const plan = (await staffQuery(`${path}/preview`, body).catch(overlap.ask)).data;
    await saveTimetableChange(
      record,
      plan,
      (guards) => write("PUT", path, { ...body, ...guards }),
      finish,
    );
  };
  return form(
    submit,
    fieldRow(route, busField(buses, schedule?.bus_id, prices)),
    ...dayFields(schedule, today(org.time_zone)),
    h("h2", {}, "Prices"),
    prices.element,
    h("small", {}, "Prices above 0 apply where the route’s fare table has no fare."),
    classes?.element ?? classList(schedule?.classes ?? [], currency),
    checkbox("Buyers queue in a waiting room", { name: "queue", checked: schedule?.waiting_room }),
    policy.element,
    h("h2", {}, "Crew"),
    crewFields(staff, schedule?.crew ?? []),
    overlap.element,
    submitButton(schedule ? "Save schedule" : "Publish schedule"),
  );
}

/** @param {Schedule | undefined} schedule @param {string} firstDay */
function dayFields(schedule, firstDay) {
  const weekdays = WEEKDAYS.map((name) =>
    checkbox(capitalised(name), { name, checked: schedule?.weekdays.includes(name) ?? true }),
  );
  const time = { name: "departure", type: "time", required: "", value: schedule?.departure };
  const first = { name: "first_day", type: "date", value: schedule?.first_day ?? firstDay };
  const horizon = { name: "horizon_days", type: "number", min: 1, max: 366, required: "" };
  const except = { name: "except", value: schedule?.except.join(", ") };
  return [
    fieldRow(
      field("Departure time", time, "Local time at the first stop."),
      field("First day", { ...first, required: "" }),
      field("Last day (optional)", { name: "last_day", type: "date", value: schedule?.last_day }),
      field("Days on sale", { ...horizon, value: schedule?.horizon_days ?? 30 }, "Counting today."),
    ),
    h(
      "fieldset",
      { class: "weekdays", "data-field": "weekdays" },
      h("legend", {}, "Runs on"),
      ...weekdays,
    ),
    parsedField(
      "Except on (optional)",
      except,
      (text) => readDates(text).join(", "),
      "Dates such as 2030-12-25 or 25.12.2030, separated by commas.",
    ),
  ];
}

/** @param {Record<string, string>} values */
function definition(values) {
  const { route_id, bus_id, departure, first_day, last_day, except, horizon_days } = values;
  return {
    route_id,
    bus_id,
    departure,
    first_day,
    last_day: last_day || null,
    weekdays: WEEKDAYS.filter((day) => values[day]),
    except: readDates(except),
    horizon_days: Number(horizon_days),
    waiting_room: Boolean(values.queue),
    crew: readCrew(values),
  };
}
