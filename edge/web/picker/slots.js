// Limits the open streams. A browser has six HTTP/1.1 connections per host for all its tabs, and
// requests wait while streams use them all.

const MAX_PER_PAGE = 2;
/** A stream is closed once the site's pages have this many newer ones. */
const MAX_PER_SITE = 3;

/** @typedef {{origin: string, newer: Set<string>, close: () => void}} Slot */
/** @typedef {{id: string, origin: string, open: boolean}} Message */

/** @type {Set<Slot>} */
const slots = new Set();
/** The origins whose streams went to other tabs. They return when the user does. */
const yielded = new Set();
/** @type {BroadcastChannel | undefined} */
let channel;

/**
 * Takes a slot until `stream` is aborted, and aborts it if another tab needs the slot.
 * @param {string} origin
 * @param {AbortController} stream
 * @returns {boolean} False if none is free.
 */
export function takeStreamSlot(origin, stream) {
  const used = [...slots].filter((slot) => slot.origin === origin).length;
  if (used >= MAX_PER_PAGE || yielded.has(origin)) return false;
  const id = `${Math.random()}`;
  const slot = { origin, newer: new Set(), close: () => stream.abort() };
  announce({ id, origin, open: true });
  slots.add(slot);
  stream.signal.addEventListener("abort", () => {
    slots.delete(slot);
    announce({ id, origin, open: false });
  });
  return true;
}

/** @param {Message} message */
function announce(message) {
  // Unlike Web Locks, a channel also works on plain HTTP.
  if (!channel) {
    channel = new BroadcastChannel("seatgrid-streams");
    channel.onmessage = ({ data }) => count(data);
    addEventListener("focus", () => yielded.clear());
    document.addEventListener("visibilitychange", () => yielded.clear());
  }
  channel.postMessage(message);
  count(message);
}

/** @param {Message} message */
function count({ id, origin, open }) {
  for (const slot of slots) {
    if (slot.origin !== origin) continue;
    if (open) slot.newer.add(id);
    else slot.newer.delete(id);
    if (slot.newer.size < MAX_PER_SITE) continue;
    yielded.add(origin);
    slot.close();
  }
}
