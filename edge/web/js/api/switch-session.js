// Signing in, out, or as another guest.
//
// A guest has no password, so only their session can open their bookings. When another session
// replaces it, it is set aside on this device until its reservations and rides have ended.

import { hasPassed } from "./clock.js";
import { ignoring } from "./http.js";
import { currentUser, storeSession, storedSession, userRequest } from "./session.js";

/** @import { Booking, Session } from "./types.js" */
/**
 * `until` is null for tickets without a date.
 * @typedef {{id: string, order: string, title: string, isPaid: boolean, until: string | null}} Kept
 */
/** @typedef {{session: Session, bookings: Kept[]}} EarlierGuest */

const STORAGE_KEY = "seatgrid.guests";
/** Allows for a delay, and for a show without an end time. */
const AFTER_RIDE_MS = 86_400_000;

/** Those that still have a booking. The sessions of the others are deleted. */
export function earlierGuests() {
  /** @type {EarlierGuest[]} */
  const stored = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
  const guests = withBookings(stored, ({ until }) => !hasPassed(until));
  if (guests.length < stored.length) storeGuests(guests);
  return guests;
}

/** @param {() => Promise<Session>} start Gets the new session. If it fails, the old one stays. */
export async function switchSession(start) {
  const bookings = await guestBookings();
  const session = await start();
  const former = storedSession();
  const others = earlierGuests().filter((it) => it.session.refresh_token !== session.refresh_token);
  // Each use of a mailed link starts another session for the same bookings.
  const guests = withBookings(others, ({ id }) => bookings.every((it) => it.id !== id));
  if (former && bookings.length > 0) guests.push({ session: former, bookings });
  storeGuests(guests);
  storeSession(session);
}

/** Removes all tokens from this device, even if the server cannot be reached. */
export async function signOut() {
  await userRequest("POST", "/auth/logout").finally(removeSessions);
}

export function removeSessions() {
  storeGuests([]);
  storeSession(null);
}

/** @returns {Promise<Kept[]>} */
async function guestBookings() {
  if (!currentUser()?.is_guest) return [];
  const all = await userRequest("GET", "/bookings?per_page=100").catch(ignoring("SIGNED_OUT"));
  const live = (all?.data ?? []).filter((it) => !["cancelled", "expired"].includes(it.status));
  return live.map(toKept);
}

/** @param {Booking} booking @returns {Kept} */
function toKept({ id, journey_id, title, status, expires_at, departs_at, arrives_at }) {
  const isPaid = ["confirming", "review", "confirmed"].includes(status);
  const end = arrives_at ?? departs_at;
  const afterRide = end ? new Date(Date.parse(end) + AFTER_RIDE_MS).toJSON() : null;
  return { id, order: journey_id ?? id, title, isPaid, until: isPaid ? afterRide : expires_at };
}

/**
 * The guests with only the bookings that pass the test. Those without any are left out.
 * @param {EarlierGuest[]} guests
 * @param {(booking: Kept) => boolean} test
 */
function withBookings(guests, test) {
  return guests
    .map(({ session, bookings }) => ({ session, bookings: bookings.filter(test) }))
    .filter(({ bookings }) => bookings.length > 0);
}

/** @param {EarlierGuest[]} guests */
function storeGuests(guests) {
  localStorage.setItem(STORAGE_KEY, JSON.stringify(guests));
}
