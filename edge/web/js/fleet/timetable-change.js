// Saves a change to a schedule or a route, which its upcoming trips follow.

import { askingToForce } from "./api.js";

/** @import { Schema } from "#api" */
/** @import { Versioned } from "../ui/versioned.js" */

/**
 * Asks first if bookings would lose places.
 * @template {{version: number}} Stored
 * @param {Versioned<Stored>} record
 * @param {Schema<"TimetablePlan">} plan The change's preview.
 * @param {(guards: {force: boolean, plan_id?: string, if_version: number}) => Promise<Stored>} put
 * @param {(saved: Stored) => unknown} finish
 */
export async function saveTimetableChange(record, plan, put, finish) {
  // The form can offer the ways out of a conflict. The question's dialog would cover them.
  if (plan.bookings + plan.shrunk > 0) await record.ensureUnchanged();
  await askingToForce(
    (consent) =>
      record.save(({ version }) => put({ ...consent, if_version: version })).then(finish),
    plan,
  );
}
