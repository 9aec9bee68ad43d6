// The way on after a reservation, a booking or a waitlist entry has ended.

import { hasPassed } from "../api/clock.js";
import { ignoring, request } from "../api/http.js";
import { tripText } from "../show/names.js";
import { isOpenRide, legsInUrl } from "../show/stops.js";
import { fill, h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { wholeList } from "../ui/paged-list.js";

/** @import { Booking, Passenger } from "../api/types.js" */
/** @typedef {"show_id" | "event_id" | "origin" | "destination"} Place */
/** @typedef {Pick<Booking, Place | "departs_at"> & {season_title?: string | null}} Ride */

/**
 * Leads to the same rides for the same passengers. If they are no longer sold, it leads to others.
 * @param {string} label
 * @param {Ride[]} rides
 * @param {Passenger[]} passengers
 * @param {string} timeZone Of the first origin.
 */
export function chooseAgainLink(label, rides, passengers, timeZone) {
  const element = h("div", "stack");
  const other = () => otherRidesLink(rides, passengers, timeZone);
  pageOf(rides, passengers).then(
    (page) => fill(element, page ? linkButton(label, page) : other()),
    () => fill(element, other()),
  );
  return element;
}

/** Null unless all are on sale. @param {Ride[]} rides @param {Passenger[]} party */
async function pageOf(rides, party) {
  const [{ season_title }] = rides;
  if (season_title) {
    const seasons = await wholeList((paging) => request("GET", `/season-tickets?${paging}`));
    const season = seasons.find(({ title }) => title === season_title);
    return season ? `#/seasons/${season.id}` : null;
  }
  const parts = (await Promise.all(rides.map(partOnSale))).filter((part) => part !== null);
  if (parts.length < rides.length) return null;
  const passengers = party.join();
  if (parts.length === 1) {
    const [{ show, legs }] = parts;
    return `#/shows/${show.id}?${new URLSearchParams({ ...legsInUrl(show, legs), passengers })}`;
  }
  const trips = parts.map(({ show, legs }) => [
    "trip",
    tripText(show.id, show.names_id, legs.from_stop, legs.to_stop),
  ]);
  return `#/journey?${new URLSearchParams([...trips, ["passengers", passengers]])}`;
}

/** Finds the stops by name, because an update can have moved their indexes. @param {Ride} ride */
async function partOnSale({ show_id, origin, destination }) {
  const show = (await request("GET", `/shows/${show_id}`).catch(ignoring("NOT_FOUND")))?.data;
  if (!show) return null;
  const names = show.stops.map(({ name }) => name);
  const from_stop = names.indexOf(origin);
  const legs = { from_stop, to_stop: names.indexOf(destination, from_stop + 1) };
  return isOpenRide(show, legs) && !hasPassed(show.left_at[from_stop]) ? { show, legs } : null;
}

/** @param {Ride[]} rides @param {Passenger[]} party @param {string} timeZone */
function otherRidesLink(rides, party, timeZone) {
  const [{ event_id, origin, destination, departs_at }] = rides;
  // The search knows only trips with times.
  if (rides.length > 1 || event_id || !departs_at) return linkButton("Find other tickets", "#/");
  const query = new URLSearchParams({ from: origin, to: destination, passengers: party.join() });
  const date = new Date(departs_at).toLocaleDateString("sv", { timeZone });
  if (!hasPassed(departs_at)) query.set("date", date);
  return linkButton("Find other trips", `#/search?${query}`);
}
