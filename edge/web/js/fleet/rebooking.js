// The dialog that moves a trip's passengers to other trips, with a preview of who goes where.

import { staffQuery } from "../console/api.js";
import { openPreviewDialog } from "../console/preview-dialog.js";
import { checkbox, table, withNote } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { write } from "./api.js";

/** @import { Trip } from "./api.js" */
/** @typedef {import("#api").Schema<"RebookingPlan">} Plan */
/** @typedef {Plan["bookings"][number]} Party */

/** @type {Record<NonNullable<Party["left"]>, string>} */
const REASONS = {
  not_served: "No chosen trip serves its ride",
  no_room: "No room for the party",
  not_confirmed: "Its payment is in progress",
  try_again: "It has just changed; try again",
};

/** @param {Trip} trip */
export function rebookButton(trip) {
  return form(() => openRebooking(trip), submitButton("Rebook passengers", "secondary"));
}

/** @param {Trip} trip */
async function openRebooking(trip) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/rebook`);
  /** @param {{to: string[]}} body */
  const preview = (body) => staffQuery(`${path}/preview`, body);
  const { suggestions } = (await preview({ to: [] })).data;
  if (suggestions.length === 0) {
    throw new Error("None of your later trips serves these rides. Add one, and try again.");
  }
  const names = new Map(
    suggestions.map(({ id, title, departs_at }) => [
      id,
      joined(dateAndTime(departs_at, trip.time_zones[0]), title),
    ]),
  );
  const boxes = [...names].map(([value, label], index) =>
    checkbox(label, { value, checked: index === 0 }),
  );
  const choice = h("fieldset", "ticket-choice", h("legend", {}, "Move them to"), ...boxes);
  const request = () => {
    const to = [...choice.querySelectorAll("input")]
      .filter((it) => it.checked)
      .map((it) => it.value);
    return to.length > 0 ? { to } : null;
  };
  const hint = "Buyers get new tickets at no charge, and can still take a full refund.";
  openPreviewDialog("Rebook passengers", "Rebook and notify", {
    fields: [h("p", "muted", hint), choice],
    request,
    preview,
    view: (plan) => planView(plan, names),
    canApply: (plan) => plan.bookings.some((party) => !party.left),
    apply: (body) => write("POST", path, body).then(reloadPage),
  });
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
    party.left ? REASONS[party.left] : withNote(names.get(party.to ?? "") ?? "", notes(party));
  return [
    h("p", left > 0 ? "notice warning" : "notice info", summary),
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
