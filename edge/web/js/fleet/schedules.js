// The list of recurring schedules, and the form that adds or edits one.

import { PolicyFields } from "../after-sale/policy-fields.js";
import { staffQuery } from "../console/api.js";
import { badge, checkbox, confirmAction, consolePage, fieldRow, table } from "../console/ui.js";
import { capitalised } from "../orgs/roles.js";
import { readDates } from "../ui/dates.js";
import { h } from "../ui/dom.js";
import { field, form, linkButton, parsedField, submitButton } from "../ui/form.js";
import { dayText } from "../ui/format.js";
import { askingToForce, go, read, readAll, write } from "./api.js";
import { ClassFields } from "./class-fields.js";
import {
  PriceFields,
  busField,
  crewFields,
  keepDefault,
  prerequisite,
  readCrew,
  routeField,
  timetablePage,
  today,
} from "./fields.js";
import { OverlapConsent } from "./overlap.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext } from "../console/frame.js" */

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
  const currency = schedule?.currency ?? org.currency;
  const prices = new PriceFields(currency, schedule?.prices);
  const zones = new Set(buses.flatMap((bus) => bus.zones));
  const classes = new ClassFields(currency, [...zones], schedule?.classes);
  const policy = await PolicyFields.load(schedule && path, currency);
  const done = () => go("/schedules");
  const overlap = new OverlapConsent();
  const editor = form(
    async (values) => {
      const body = {
        ...definition(values),
        prices: keepDefault(schedule?.prices ?? [], prices.read(values)),
        classes: classes.read(values),
        if_vehicle_free: overlap.isMissing,
      };
      const { save } = policy.read(values);
      const finish = (/** @type {Schedule} */ saved) =>
        save(`/operator/schedules/${saved.id}`).then(done);
      if (!schedule)
        return write("POST", "/operator/schedules", body).catch(overlap.ask).then(finish);
      const plan = (await staffQuery(`${path}/preview`, body).catch(overlap.ask)).data;
      await askingToForce(
        (consent) => write("PUT", path, { ...body, ...consent }).then(finish),
        plan,
      );
    },
    fieldRow(routeField(routes, schedule?.route_id), busField(buses, schedule?.bus_id, prices)),
    ...dayFields(schedule, today(org.time_zone)),
    h("h2", {}, "Prices"),
    prices.element,
    h("small", {}, "Prices above 0 apply where the route’s fare table has no fare."),
    classes.element,
    checkbox("Buyers queue in a waiting room", { name: "queue", checked: schedule?.waiting_room }),
    policy.element,
    h("h2", {}, "Crew"),
    crewFields(staff, schedule?.crew ?? []),
    overlap.element,
    submitButton(schedule ? "Save schedule" : "Publish schedule"),
  );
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
