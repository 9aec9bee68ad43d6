// Trips and seeded random choices for tests.

import { newId } from "seatgrid";

import { COACH } from "./node.mjs";

/** As large as `COACH`, with no seat name in common. */
export const BUS = {
  ...COACH,
  rows: [1, 2, 3].map((row) => ({ places: [1, 2, 3, 4].map((place) => `${row}-${place}`) })),
};

export function fixtures(client) {
  return {
    async openTrip(fields) {
      const request = { tripId: `trip-${newId()}`, layout: COACH, ...fields };
      return client.openTrip(request).then(() => request.tripId);
    },
    async book(request) {
      const held = await (request.zone ? client.holdQuantity(request) : client.hold(request));
      await client.confirm(held);
      return held;
    },
    stateOf: async (held) => (await client.getHold(held)).state,
  };
}

/** `SEATGRID_SEED` selects another sequence. */
export function seeded(seed = Number(process.env.SEATGRID_SEED ?? 1)) {
  let state = seed;
  const below = (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  return { below, pick: (items) => items[below(items.length)] };
}
