// The dialog that moves a trip's passengers to other trips, with a preview of who goes where.

import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { checkbox, reloadWithWarning, table, withNote } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { form, linkButton, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { write } from "./api.js";
import { refundNote, refundNotice } from "./zone-refunds.js";

/** @import { Trip } from "./api.js" */
/** @typedef {import("#api").Schema<"RebookingPlan">} Plan */
/** @typedef {Plan["bookings"][number]} Party */

/** For one rebooking. */
const MAX_TRIPS = 16;
/** @type {Record<NonNullable<Party["left"]>, string>} */
const REASONS = {
  not_served: "No chosen trip serves its ride",
  no_room: "No room for the party",
  not_confirmed: "Its payment is in progress",
  try_again: "It has just changed; try again",
};

/**
 * @param {Trip} trip
 * @param {{all: boolean}} who With `all`, those who have a seat move too.
 */
export function rebookButton(trip, { all }) {
  const title = all ? "Rebook everybody" : "Rebook passengers";
  return form(() => openRebooking(trip, title, all), submitButton(title, "secondary"));
}

/** @param {Trip} trip @param {string} title @param {boolean} all */
async function openRebooking(trip, title, all) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/rebook`);
  /** @param {{to: string[]}} body */
  const preview = (body) => staffQuery(`${path}/preview`, { ...body, all });
  const { suggestions } = (await preview({ to: [] })).data;
  if (suggestions.length === 0) {
    const actions = [linkButton("Add single trip", "#/console/trips/new", "secondary")];
    throw new FormError("None of your later trips serves these rides.", { actions });
  }
  const names = new Map(
    suggestions.map(({ id, title, departs_at }) => [
      id,
      joined(dateAndTime(departs_at, trip.time_zones[0]), title),
    ]),
  );
  const ids = [...names.keys()].slice(0, MAX_TRIPS);
  const { bookings } = (await preview({ to: ids })).data;
  const used = bookings.flatMap((party) => party.to ?? []);
  // If no trip has room, the preview of all of them says so.
  const chosen = new Set(used.length > 0 ? used : ids);
  const boxes = [...names].map(([value, label]) =>
    checkbox(label, { value, checked: chosen.has(value) }),
  );
  const choice = h("fieldset", "ticket-choice", h("legend", {}, "Move them to"), ...boxes);
  const request = () => {
    const to = [...choice.querySelectorAll("input")]
      .filter((it) => it.checked)
      .map((it) => it.value);
    return to.length > 0 ? { to } : null;
  };
  const hint = "Buyers get new tickets at no charge, and can still take a full refund.";
  openPreviewDialog(title, "Rebook and notify", {
    fields: [h("p", "muted", hint), choice],
    request,
    preview,
    view: (plan) => planView(plan, names),
    canApply: (plan) => plan.bookings.some((party) => !party.left),
    async apply(body, plan) {
      const result = await write("POST", path, { ...body, all, plan_id: plan.plan_id });
      reloadWithWarning(shortfall(plan, result));
    },
  });
}

/**
 * A place can still be sold between the server's check of the plan and the move.
 * @param {Plan} previewed
 * @param {Plan} result
 */
function shortfall(previewed, result) {
  /** @param {Plan} plan */
  const moved = (plan) => plan.bookings.filter((party) => !party.left).length;
  const missed = moved(previewed) - moved(result);
  if (missed <= 0) return null;
  return `${count(missed, "booking")} could not be moved after all. Rebook again for the rest.`;
}

/** @param {Plan} plan @param {Map<string, string>} names The trips, by id. */
function planView({ bookings, remaining }, names) {
  const left = bookings.filter((party) => party.left).length + remaining;
  const moved = bookings.length + remaining - left;
  const summary = `${count(moved + left, "booking")}: ${moved} rebooked, ${left} left without a seat.`;
  /** @param {Party} party */
  const booking = ({ order_reference, quantity, origin, destination }) =>
    withNote(
      order_reference ?? "Sold elsewhere",
      joined(count(quantity, "passenger"), `${origin} → ${destination}`),
    );
  /** @param {Party} party */
  const result = (party) =>
    party.left
      ? REASONS[party.left]
      : withNote(names.get(party.to ?? "") ?? "", notes(party), refundNote(party.refund));
  return [
    h("p", left > 0 ? "notice warning" : "notice info", summary),
    refundNotice(bookings),
    table(
      "Who goes where",
      [
        { label: "Booking", cell: booking },
        { label: "New trip", cell: result },
      ],
      bookings,
    ),
  ];
}

/** @param {Party} party */
function notes({ later_by_minutes: minutes, other_zones, misses_connection }) {
  return joined(
    Boolean(minutes) &&
      `Arrives ${Math.abs(Number(minutes))} min ${Number(minutes) > 0 ? "later" : "earlier"}`,
    other_zones.length > 0 && `In ${other_zones.join(", ")}`,
    misses_connection && "Misses a connection",
  );
}
