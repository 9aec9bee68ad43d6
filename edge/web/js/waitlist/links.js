// The ways from other pages to the waitlist.

import { hasPassed } from "../api/clock.js";
import { rideQuery } from "../show/names.js";
import { isOpenRide } from "../show/stops.js";
import { h, setText } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";

/** @import { Availability } from "../show/availability.js" */
/** @import { Selection } from "../show/selection.js" */

const ONLY_SPLIT = "The remaining tickets have a seat change.";

/**
 * A notice for the show page, present while the party or a zone has run out of places.
 * @param {Selection} selection
 */
export function waitlistNotice(selection) {
  const { availability } = selection;
  const [reason, link] = [h("strong"), linkButton("Join the waitlist", "#/")];
  const advice = h("span");
  const text = h("p", {}, reason, advice);
  const notice = h("div", "notice info waitlist-notice", text, link);
  availability.subscribe(() => {
    const { show, legs } = availability;
    const query = rideQuery(show.names_id, legs.from_stop, legs.to_stop);
    if (selection.passengers.length) query.set("passengers", selection.passengers.join());
    link.href = `#/shows/${show.id}/waitlist?${query}`;
    setText(reason, shortage(availability, selection.passengers.length));
    const isSplit = reason.textContent === ONLY_SPLIT;
    setText(
      advice,
      isSplit
        ? " Add them under Prices, or wait for returned tickets."
        : " We can reserve returned tickets for you.",
    );
    link.className = `button ${isSplit ? "secondary" : "primary"}`;
    notice.hidden = !reason.textContent;
  });
  return notice;
}

export function waitlistsLink() {
  return h("a", { href: "#/waitlist" }, "My waitlists");
}

/** @param {Availability} availability @param {number} party */
function shortage({ show, legs, map, zonesForSale, offersSeatChanges }, party) {
  const ends = [map.rules.sale_closes_at, show.stops[legs.from_stop].departure];
  const opens = map.rules.sale_opens_at;
  if (map.closed || map.frozen || ends.some(hasPassed) || (opens && !hasPassed(opens))) return "";
  if (zonesForSale.length === 0 || !isOpenRide(show, legs)) return "";
  if (offersSeatChanges && map.totals.free < Math.max(party, 1)) return ONLY_SPLIT;
  if (map.totals.free === 0) return "Sold out.";
  if (map.totals.free < party) return "Not enough tickets are left for your party.";
  const zones = zonesForSale.filter(({ totals }) => totals.free === 0).map(({ name }) => name);
  return zones.length ? `Sold out: ${zones.join(", ")}.` : "";
}
