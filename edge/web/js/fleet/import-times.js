// The times in the description of an upload's changes. The API writes them in UTC.

import { datePart, timeOfDay } from "../ui/format.js";

const INSTANT = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g;

/**
 * The zone of the feed's timetable. If its agencies differ, the organisation's.
 * @param {{time_zones: string}} feed
 * @param {{time_zone: string}} org
 */
export function timeZoneOf(feed, org) {
  const zones = feed.time_zones.split(", ").filter(Boolean);
  return zones.length === 1 ? zones[0] : org.time_zone;
}

/** @param {string} text @param {string} timeZone */
export function inLocalTime(text, timeZone) {
  return text.replace(INSTANT, (time) => {
    const day = datePart(time, { day: "numeric", month: "short" }, timeZone);
    // A change of less than a minute must not look like none.
    const hasSeconds = !time.endsWith(":00Z");
    const clock = hasSeconds
      ? datePart(time, { timeStyle: "medium" }, timeZone)
      : timeOfDay(time, timeZone);
    return `${day} ${clock}`;
  });
}
