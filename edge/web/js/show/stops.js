// Choosing where to board and alight.

import { hasPassed } from "../api/clock.js";
import { renameLocation } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { labelled } from "../ui/form.js";
import { dateAndTime, duration, joined, timeOfDay } from "../ui/format.js";
import { namesDiffer } from "./names.js";

/** @import { Show } from "../api/types.js" */
/** @import { Availability, Legs } from "./availability.js" */

/** @param {Show} show */
const storageKey = (show) => `seatgrid.stops.${show.id}`;

/** A saved choice of stops is valid while this stays the same. @param {Show} show */
const routeOf = ({ stops }) => JSON.stringify(stops.map(({ name }) => name));

/** @param {Show} show @param {Legs} legs */
function saveLegs(show, legs) {
  sessionStorage.setItem(storageKey(show), JSON.stringify({ ...legs, route: routeOf(show) }));
}

/**
 * The stops in a link. Null if the trip has changed since the link was made.
 * @param {Show} show
 * @param {URLSearchParams} query
 */
export function linkedLegs(show, query) {
  if (namesDiffer(query.get("names"), show.names_id)) return null;
  return validLegs(show, Number(query.get("from")), Number(query.get("to")));
}

/**
 * The stops in the link, those last chosen in this tab, the `fallback`, or the longest journey.
 * `isOutdated` if a choice was dropped, because the trip has changed.
 * @param {Show} show
 * @param {URLSearchParams} query
 * @param {Legs} [fallback]
 */
export function initialLegs(show, query, fallback) {
  if (query.has("from")) {
    const legs = linkedLegs(show, query);
    if (legs) saveLegs(show, legs);
    else sessionStorage.setItem(storageKey(show), JSON.stringify({ route: null }));
    // Otherwise a reload or a sign-in would undo a later choice.
    const rest = new URLSearchParams(query);
    for (const name of ["from", "to", "names"]) rest.delete(name);
    renameLocation(`#/shows/${show.id}${rest.size ? `?${rest}` : ""}`);
  }
  const saved = JSON.parse(sessionStorage.getItem(storageKey(show)) ?? "null");
  const isOutdated = saved !== null && saved.route !== routeOf(show);
  const wanted = (!isOutdated && saved) || fallback;
  return { legs: validLegs(show, wanted?.from_stop, wanted?.to_stop), isOutdated };
}

/** Asks for the stops again, until others are chosen. @param {Availability} availability */
export function outdatedStopsNotice(availability) {
  const { legs } = availability;
  const text =
    "This trip has changed since you chose your stops. Check where you board and alight.";
  const notice = h("p", { class: "notice warning", role: "alert" }, text);
  availability.subscribe(() => (notice.hidden = availability.legs !== legs));
  return notice;
}

/** @param {Availability} availability */
export function scheduleLine(availability) {
  const line = h("p", "schedule muted");
  availability.subscribe(() => {
    const { show, legs } = availability;
    const [from, to] = [show.stops[legs.from_stop], show.stops[legs.to_stop]];
    const place = show.event_id ? show.venue : `${from.name} → ${to.name}`;
    const departure = dateAndTime(from.departure, show.time_zones[legs.from_stop]);
    const time = joined(departure, duration(from.departure, to.arrival));
    fill(line, place && h("strong", {}, place), time);
  });
  return line;
}

/** @param {Availability} availability @param {boolean} late Also offers stops that were left. */
export function stopPicker(availability, late = false) {
  const { show } = availability;
  const [from, to] = ["from", "to"].map((name) => h("select", { name, onchange }));
  const [line, alert] = [h("div", "legs"), alertBox()];

  function draw() {
    const { from_stop, to_stop } = availability.legs;
    fill(from, ...options(show, boardingStops(show, late), "departure")).value = `${from_stop}`;
    fill(to, ...options(show, alightingStops(show, from_stop), "arrival")).value = `${to_stop}`;
    const legs = show.stops.slice(1).map((_, leg) => leg >= from_stop && leg < to_stop);
    fill(line, ...legs.map((travelled) => h("span", { class: travelled && "travelled" })));
  }

  async function onchange() {
    const legs = validLegs(show, Number(from.value), Number(to.value), late);
    fill(alert);
    try {
      await availability.setLegs(legs);
      if (availability.legs !== legs) return;
      saveLegs(show, legs);
    } catch (error) {
      fill(alert, describeError(error));
    }
    draw();
  }

  draw();
  return h(
    "div",
    "card stack",
    alert,
    h("div", "stop-fields", labelled("From", from), labelled("To", to)),
    line,
  );
}

/**
 * Replaces a stop that cannot be used with the first or last one that can.
 * @param {Show} show
 * @param {number} from
 * @param {number} to
 * @returns {Legs}
 */
export function validLegs(show, from, to, late = false) {
  const origins = boardingStops(show, late);
  const from_stop = origins.includes(from) ? from : (origins[0] ?? 0);
  const destinations = alightingStops(show, from_stop);
  const to_stop = destinations.includes(to) ? to : (destinations.at(-1) ?? show.stops.length - 1);
  return { from_stop, to_stop };
}

/** @param {Show} show @param {boolean} late */
function boardingStops({ stops, left_at }, late) {
  const last = stops.findLastIndex((stop) => !stop.no_alighting);
  return [...stops.keys()].filter(
    (index) => index < last && !stops[index].no_boarding && (late || !hasPassed(left_at[index])),
  );
}

/** @param {Show} show @param {number} from */
function alightingStops({ stops }, from) {
  return [...stops.keys()].filter((index) => index > from && !stops[index].no_alighting);
}

/** @param {Show} show @param {number[]} indexes @param {"arrival" | "departure"} time */
function options({ stops, time_zones }, indexes, time) {
  return indexes.map((value) =>
    h(
      "option",
      { value },
      joined(timeOfDay(stops[value][time], time_zones[value]), stops[value].name),
    ),
  );
}
