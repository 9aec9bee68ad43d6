// The list of routes, and the editor of a route's stops.

import { staffQuery } from "../console/api.js";
import { askInDialog, confirmAction, consolePage, select, table } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { button, field, form, linkButton, submitButton } from "../ui/form.js";
import { iconButton } from "../ui/icons.js";
import { Versioned } from "../ui/versioned.js";
import { go, read, readAll, write } from "./api.js";
import { timetablePage } from "./fields.js";
import { OverlapConsent } from "./overlap.js";
import { saveTimetableChange } from "./timetable-change.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Route, RouteStop } from "./api.js" */

export async function routesPage() {
  const routes = await readAll("/operator/routes");
  /** @param {Route} route */
  const length = ({ stops }) => {
    const { minutes } = stops[stops.length - 1];
    return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  };
  const list = table(
    "Routes",
    [
      { label: "Name", cell: ({ id, name }) => h("a", { href: `#/console/routes/${id}` }, name) },
      { label: "Stops", cell: ({ stops }) => stops.map((stop) => stop.name).join(" → ") },
      { label: "Travel time", cell: length, numeric: true },
    ],
    routes,
    "No routes yet.",
  );
  const intro = "A route lists its stops and the travel times between them, in one direction.";
  return timetablePage("routes", intro, linkButton("Add route", "#/console/routes/new"), list);
}

/** @param {RouteStop[]} stops @returns {RouteStop[]} */
function reversed(stops) {
  const total = stops[stops.length - 1].minutes;
  return stops.toReversed().map((stop, index) => {
    const dwell_minutes = index === 0 ? 0 : stop.dwell_minutes;
    const [no_boarding, no_alighting] = [stop.no_alighting, stop.no_boarding];
    const minutes = total - stop.minutes - dwell_minutes;
    return { ...stop, minutes, dwell_minutes, no_boarding, no_alighting };
  });
}

/** @param {ConsoleContext} context */
export async function routePage({ id, query, org }) {
  const path = /** @type {const} */ (`/operator/routes/${id}`);
  const route = id === "new" ? null : await read(path);
  const record = route && new Versioned(route, () => read(path));
  const opposite = query.has("reverse") && (await read(`/operator/routes/${query.get("reverse")}`));
  const blank = () => ({
    id: "",
    name: "",
    minutes: 0,
    dwell_minutes: 0,
    time_zone: org.has_time_zone ? org.time_zone : "",
    no_boarding: false,
    no_alighting: false,
  });
  const stops = route?.stops ?? (opposite ? reversed(opposite.stops) : [blank(), blank()]);
  const draw = stopList(stops, blank);
  const zones = Intl.supportedValuesOf("timeZone").map((value) => h("option", { value }));
  const done = () => go("/routes");
  const overlap = new OverlapConsent();
  const savedNames = new Map(route?.stops.map((stop) => [stop.id, stop.name]));
  const editor = form(
    async ({ name }) => {
      // The ends have no waiting time, whatever they had as intermediate stops.
      Object.assign(stops[0], { minutes: 0, dwell_minutes: 0 });
      stops[stops.length - 1].dwell_minutes = 0;
      const body = { name, stops, if_vehicle_free: overlap.isMissing };
      if (!record) return write("POST", "/operator/routes", body).then(done);
      const identified = await identifyStops(stops, savedNames);
      if (!identified) return;
      const change = { ...body, stops: identified };
      const plan = (await staffQuery(`${path}/preview`, change).catch(overlap.ask)).data;
      await saveTimetableChange(
        record,
        plan,
        (guards) => write("PUT", path, { ...change, ...guards }).catch(overlap.ask),
        done,
      );
    },
    field("Route name", { name: "name", required: "", maxlength: 200, value: route?.name }),
    h(
      "p",
      "muted",
      "Minutes count from the departure at the first stop. A station code is optional: trips of other sellers connect only at stops with the same name and code.",
    ),
    draw(),
    h("datalist", { id: "time-zones" }, ...zones),
    button("Add stop", () => draw(stops.push(blank()) - 1)),
    route &&
      h(
        "p",
        "muted",
        "Fares in the fare table stay as they are; a price per leg rises with each new stop.",
      ),
    overlap.element,
    submitButton("Save route"),
  );
  const remove = () => write("DELETE", path).then(done);
  const actions = route
    ? [
        linkButton("Fare table", `#/console/routes/${id}/fares`, "secondary"),
        linkButton("Add the way back", `#/console/routes/new?reverse=${id}`, "secondary"),
        confirmAction("Delete route", "Single trips on this route stay on sale.", remove),
      ]
    : [];
  const intro = route ? "Changes reach the upcoming trips of its schedules." : undefined;
  const header = { back: { label: "Routes", href: "#/console/routes" }, actions, intro };
  return consolePage(route?.name ?? "Add route", header, h("div", "card", editor));
}

/**
 * A copy of the stops to save. If one has another name, asks whether it is still the same place.
 * @param {RouteStop[]} stops
 * @param {Map<string | undefined, string>} savedNames By stop id.
 * @returns {Promise<RouteStop[] | null>} Null if the user has gone back.
 */
async function identifyStops(stops, savedNames) {
  const questions = stops.flatMap((stop, index) => {
    const former = savedNames.get(stop.id);
    if (former === undefined || former === stop.name) return [];
    return select(`${former} becomes ${stop.name}`, { name: `stop${index}`, required: "" }, [
      { value: "", label: "Choose" },
      { value: "same", label: "The same place: its bookings stay" },
      { value: "other", label: "Another place: its bookings lose the stop" },
    ]);
  });
  const note = h("p", "muted", "Passengers who board or get off there are told in either case.");
  const answers =
    questions.length > 0 ? await askInDialog("Is it the same place?", [note, ...questions]) : {};
  if (!answers) return null;
  return stops.map((stop, index) => {
    const isNew = !stop.id || answers[`stop${index}`] === "other";
    return { ...stop, id: isNew ? "new" : stop.id };
  });
}

/**
 * Returns the function that draws the list, and can move the focus to one stop's name.
 * @param {RouteStop[]} stops
 * @param {() => RouteStop} blank
 */
function stopList(stops, blank) {
  const list = h("ol", "route-stops");
  /** @returns {HTMLElement} */
  const draw = (focused = -1) => {
    fill(list, ...stops.map((_, index) => stopRow(stops, index, blank, draw)));
    list.children[focused]?.querySelector("input")?.focus();
    return list;
  };
  return draw;
}

/**
 * Edits the stop in place.
 * @param {RouteStop[]} stops
 * @param {number} index
 * @param {() => RouteStop} blank
 * @param {(focused: number) => void} draw
 */
function stopRow(stops, index, blank, draw) {
  const stop = stops[index];
  /** @param {string} label @param {keyof RouteStop} key @param {object} attributes */
  const bound = (label, key, attributes) => {
    const name = `stops[${index}].${key}`;
    const element = field(label, {
      name,
      required: "",
      value: `${stop[key] ?? ""}`,
      ...attributes,
    });
    const input = element.getElementsByTagName("input")[0];
    input.addEventListener("input", () => {
      Object.assign(stop, { [key]: input.type === "number" ? Number(input.value) : input.value });
    });
    return element;
  };
  const [isFirst, isLast] = [index === 0, index === stops.length - 1];
  const number = { type: "number", min: 0 };
  const insert = () => (stops.splice(index + 1, 0, blank()), draw(index + 1));
  const remove = () => (stops.splice(index, 1), draw(Math.min(index, stops.length - 1)));
  return h(
    "li",
    {},
    bound(`Stop ${index + 1}`, "name", { maxlength: 128 }),
    isFirst ? h("span") : bound("Arrives after (min)", "minutes", number),
    isFirst || isLast ? h("span") : bound("Waits (min)", "dwell_minutes", number),
    bound("Time zone", "time_zone", { list: "time-zones" }),
    bound("Station code", "station", { required: undefined, maxlength: 32 }),
    h(
      "div",
      "toolbar",
      iconButton("plus", `Insert after no. ${index + 1}`, insert),
      stops.length > 2 && iconButton("minus", `Remove no. ${index + 1}`, remove),
    ),
  );
}
