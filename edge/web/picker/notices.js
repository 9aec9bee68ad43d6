// What the buyer is told when the cart changes.

import { isEqual } from "./equal.js";
import { totalOf } from "./lines.js";

/** @import { Place } from "./index.js" */
/** @import { Model } from "./model.js" */

/**
 * Explains how `model.places` differ from the places that were shown before.
 * @param {Model} model
 * @param {Place[]} before
 * @param {Place[]} ended Those of them that the buyer did not release.
 * @param {boolean} expected This picker has just changed the cart.
 */
export function changeNotice(model, before, ended, expected) {
  const { places, texts } = model;
  const earlier = (/** @type {Place} */ { id }) => before.find((it) => it.id === id);
  const notices = [];
  if (ended.length > 0) {
    const names = [...new Set(ended.map((it) => model.placeText(it)))].join("; ");
    notices.push(texts.get(places.length > 0 ? "partly_expired" : "expired", { places: names }));
  }
  // An update can give the same seat another name, and the same name to another seat.
  const reseated = places.some((it) => it.seat && earlier(it) && earlier(it)?.label !== it.label);
  const ride = (/** @type {Place | undefined} */ it) => [it?.origin, it?.destination];
  if (places.some((it) => earlier(it) && !isEqual(ride(earlier(it)), ride(it))))
    notices.push(texts.get("ride_changed"));
  if (places.some((it) => it.displaced && earlier(it) && !earlier(it)?.displaced))
    notices.push(texts.get("seat_lost"));
  if (reseated) {
    const seats = model.seatsText(places.flatMap(({ seat }) => seat ?? []));
    notices.push(texts.get("reseated", { seats }));
  }
  /** A new zone can lack the chosen ticket type. @param {Place[]} list */
  const choices = (list) =>
    Object.fromEntries(list.map((it) => [it.id, reseated ? null : it.ticket_type]));
  if (isEqual(choices(before), choices(places)))
    notices.push(repricedNotice(model, places, priceOf(model, before)));
  else if (notices.length === 0 && !expected) notices.push(texts.get("cart_updated"));
  return notices.filter(Boolean).join(" ");
}

/** @param {Model} model @param {Place[]} places @param {number | undefined} shown */
export function repricedNotice(model, places, shown) {
  const [total, previous] = [model.money(priceOf(model, places)), model.money(shown)];
  const differs = total && previous && total !== previous;
  return differs ? model.texts.get("repriced", { total, previous }) : "";
}

/** @param {Model} model @param {Place[]} places */
function priceOf(model, places) {
  // Only a token without prices leaves them to the page.
  const ofPage = (/** @type {string} */ zone) =>
    model.tokenPrices ? undefined : model.price(zone);
  return totalOf(places.map(({ price, zone }) => ({ price: price ?? ofPage(zone) })));
}
