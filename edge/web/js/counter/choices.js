// The stops, the channel and the wheelchair need of a counter sale. They are in the URL.

import { now } from "../api/clock.js";
import { select } from "../console/ui.js";
import { keepInUrl } from "../router.js";
import { counterSource } from "../seat-control/source.js";
import { isOpenRide, linkedLegs, validLegs } from "../show/stops.js";
import { form } from "../ui/form.js";

/** @import { Show } from "../api/types.js" */
/** @import { Availability } from "../show/availability.js" */

/**
 * The stops in the URL, or else the ride from the nearest stop. `isOutdated` if the URL's stops
 * cannot be used any more.
 * @param {Show} show
 * @param {URLSearchParams} query
 */
export function counterLegs(show, query) {
  const fallback = { from_stop: nearestStop(show), to_stop: -1 };
  return linkedLegs(show, query, { late: true, fallback });
}

/** The open stop whose departure is closest to now. @param {Show} show */
function nearestStop({ stops }) {
  const distances = stops
    .slice(0, -1)
    .map(({ departure, no_boarding }) =>
      departure && !no_boarding ? Math.abs(Date.parse(departure) - now()) : Infinity,
    );
  return distances.indexOf(Math.min(...distances));
}

/** False if closed stops leave no ride. @param {Show} show */
export function hasOpenRide(show) {
  return Boolean(show.event_id) || isOpenRide(show, validLegs(show, -1, -1, true));
}

/** @param {Availability} availability @param {AbortSignal} signal */
export function keepSourceInUrl(availability, signal) {
  availability.subscribe(() => {
    if (signal.aborted) return;
    const { channel = "", wheelchair } = availability.source;
    keepInUrl({ channel, wheelchair: wheelchair ? "true" : "" });
  });
}

/** @param {Availability} availability @param {string[]} channels */
export function channelChooser(availability, channels) {
  const options = ["", ...channels].map((value) => ({ value, label: value || "General sale" }));
  const present = () => availability.source.channel ?? "";
  const choice = select("Sell from", { name: "channel", value: present() }, options);
  /** @param {Record<string, string>} values */
  const choose = async ({ channel }) => {
    try {
      await availability.setSource(counterSource(channel, Boolean(availability.source.wheelchair)));
    } finally {
      // After a failure, the choice must still name the channel that is sold from.
      for (const control of choice.querySelectorAll("select")) control.value = present();
    }
  };
  const element = form(choose, choice);
  element.addEventListener("change", () => element.requestSubmit());
  return element;
}
