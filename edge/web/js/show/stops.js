// Choosing where to board and alight.

import { hasPassed } from "../api/clock.js";
import { keepInUrl } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { labelled } from "../ui/form.js";
import { dateAndTime, duration, joined, timeOfDay } from "../ui/format.js";
import { namesDiffer } from "./names.js";

/** @import { Show } from "../api/types.js" */
/** @import { Availability, Legs } from "./availability.js" */

/**
 * The parameters of a link to a ride. The names show when an update has moved the indexes.
 * @param {Show} show
 * @param {Legs} legs
 */
export function legsInUrl({ stops }, { from_stop, to_stop }) {
  const [origin, destination] = [stops[from_stop].name, stops[to_stop].name];
  return { from: `${from_stop}`, to: `${to_stop}`, origin, destination };
}

/**
 * The stops in the URL, or else the `fallback`, or else the longest ride. `isOutdated` if those in
 * the URL were replaced, because the trip has changed, or a stop is closed or has been left.
 * @param {Show} show
 * @param {URLSearchParams} query
 * @param {{late?: boolean, fallback?: Legs}} [options] `late` allows stops that were left.
 */
export function linkedLegs(show, query, { late = false, fallback } = {}) {
  const usual = validLegs(show, fallback?.from_stop ?? -1, fallback?.to_stop ?? -1, late);
  if (!query.has("from")) return { legs: usual, isOutdated: false };
  const [from, to] = [Number(query.get("from")), Number(query.get("to"))];
  /** @param {string} parameter @param {number} stop */
  const hasMoved = (parameter, stop) =>
    query.has(parameter) && query.get(parameter) !== show.stops[stop]?.name;
  const meansOtherStops =
    namesDiffer(query.get("names"), show.names_id) ||
    hasMoved("origin", from) ||
    hasMoved("destination", to);
  if (meansOtherStops) return { legs: usual, isOutdated: true };
  const legs = validLegs(show, from, to, late);
  return { legs, isOutdated: legs.from_stop !== from || (query.has("to") && legs.to_stop !== to) };
}

/**
 * Outdated stops stay in the URL until others are chosen, so that a reload warns of them too.
 * @param {Availability} availability
 * @param {{isOutdated: boolean, signal?: AbortSignal}} options
 */
export function keepLegsInUrl(availability, { isOutdated, signal }) {
  if (availability.show.event_id) return;
  let kept = isOutdated ? availability.legs : undefined;
  availability.subscribe(() => {
    if (availability.legs === kept || signal?.aborted) return;
    kept = availability.legs;
    keepInUrl({ ...legsInUrl(availability.show, kept), names: "" });
  });
}

/** False if a stop is missing or closed. @param {Pick<Show, "stops">} show @param {Legs} legs */
export function isOpenRide({ stops }, { from_stop, to_stop }) {
  const [from, to] = [stops[from_stop], stops[to_stop]];
  return Boolean(from && to) && !from.no_boarding && !to.no_alighting;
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
export function boardingStops({ stops, left_at }, late) {
  const last = stops.findLastIndex((stop) => !stop.no_alighting);
  return [...stops.keys()].filter(
    (index) => index < last && !stops[index].no_boarding && (late || !hasPassed(left_at[index])),
  );
}

/** @param {Show} show @param {number} from */
export function alightingStops({ stops }, from) {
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
