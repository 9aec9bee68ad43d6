// Grants one tab the right to replace an expired token.
//
// Web Locks are not enough: they need HTTPS, and the next lock holder can still read the old token
// from localStorage. This lease is an IndexedDB record that stays in place after a refresh.

import { TIMEOUT_MS } from "./http.js";

const STORE = "leases";
const KEY = "refresh";
/** Longer than a refresh can take. Another tab takes over if the holder was closed. */
const LEASE_MS = 1.5 * TIMEOUT_MS;

/** @param {string} token The expired access token. */
export async function acquireLease(token) {
  const store = await beginTransaction();
  /** @type {{token: string, until: number} | undefined} */
  const lease = await resultOf(store.get(KEY));
  if (lease?.token === token && lease.until > Date.now()) return false;
  await resultOf(store.put({ token, until: Date.now() + LEASE_MS }, KEY));
  return true;
}

export async function releaseLease() {
  await resultOf((await beginTransaction()).delete(KEY));
}

async function beginTransaction() {
  const opening = indexedDB.open("seatgrid");
  opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
  const database = await resultOf(opening);
  const store = database.transaction(STORE, "readwrite").objectStore(STORE);
  // Takes effect when the transaction has finished.
  database.close();
  return store;
}

/**
 * @template T
 * @param {IDBRequest<T>} request
 * @returns {Promise<T>}
 */
function resultOf(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}
