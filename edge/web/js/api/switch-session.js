// Signing in, out, or as another guest.
//
// A guest has no password, so only their session can open their unpaid reservations. When another
// session replaces it, it is set aside on this device until those reservations end.

import { hasPassed } from "./clock.js";
import { ignoring } from "./http.js";
import { currentUser, storeSession, storedSession, userRequest } from "./session.js";

/** @import { Booking, Session } from "./types.js" */
/** @typedef {Pick<Booking, "id" | "title" | "expires_at">} Reservation */
/** @typedef {{session: Session, reservations: Reservation[]}} EarlierGuest */

const STORAGE_KEY = "seatgrid.guests";

/** Those that still have a reservation. The sessions of the others are deleted. */
export function earlierGuests() {
  /** @type {EarlierGuest[]} */
  const stored = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "[]");
  const guests = stored
    .map(({ session, reservations }) => ({
      session,
      reservations: reservations.filter(({ expires_at }) => !hasPassed(expires_at)),
    }))
    .filter(({ reservations }) => reservations.length > 0);
  if (guests.length < stored.length) storeGuests(guests);
  return guests;
}

/** @param {() => Promise<Session>} start Gets the new session. If it fails, the old one stays. */
export async function switchSession(start) {
  const reservations = await guestReservations();
  const session = await start();
  const former = storedSession();
  const guests = earlierGuests().filter((it) => it.session.refresh_token !== session.refresh_token);
  if (former && reservations.length > 0) guests.push({ session: former, reservations });
  storeGuests(guests);
  storeSession(session);
}

/** Removes all tokens from this device, even if the server cannot be reached. */
export async function signOut() {
  await userRequest("POST", "/auth/logout").finally(() => {
    storeGuests([]);
    storeSession(null);
  });
}

/** @returns {Promise<Reservation[]>} */
async function guestReservations() {
  if (!currentUser()?.is_guest) return [];
  const pending = await userRequest("GET", "/bookings/pending?per_page=100").catch(
    ignoring("SIGNED_OUT"),
  );
  return (pending?.data ?? []).map(({ id, title, expires_at }) => ({ id, title, expires_at }));
}

/** @param {EarlierGuest[]} guests */
function storeGuests(guests) {
  localStorage.setItem(STORAGE_KEY, JSON.stringify(guests));
}
