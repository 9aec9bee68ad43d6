// Everything that a change of a trip would do, and the consent to its losses.

import { NO_SEAT } from "../checkout/stretches.js";
import { checkbox, table, withNote } from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { seatList } from "../ui/seats.js";
import { refundNote, refundNotice } from "./zone-refunds.js";

/** @import { Schema } from "#api" */

/** @typedef {Schema<"SwapPlan">} SwapPlan */
/** @typedef {SwapPlan["moves"][number]} Move */

/** @param {SwapPlan} plan @param {string[]} lifted The blocks that the change lifts. */
export function planView(plan, lifted = []) {
  const { moved, unfit, shrunk, moves } = plan;
  /** @param {Move} move */
  const isNotAsSold = (move) => move.lost_attributes.length + move.other_zones.length > 0;
  const hasLoss = unfit + shrunk > 0 || moves.some(isNotAsSold);
  const columns = [
    { label: "Now", cell: (/** @type {Move} */ it) => withNote(before(it), it.order_reference) },
    {
      label: "Afterwards",
      cell: (/** @type {Move} */ it) => withNote(after(it, plan), refundNote(it.refund)),
    },
  ];
  const [lines, consent, unlisted] = [
    otherChanges(plan),
    losses(plan),
    moved + unfit - moves.length,
  ];
  // Staff who set prices see this in the fields for them.
  const offSale = !may("pricing") && plan.off_sale_zones.join(", ");
  return [
    h("p", `notice ${hasLoss ? "warning" : "info"}`, summary(plan, lifted)),
    refundNotice(moves),
    mergeNotice(plan),
    moves.length > 0 && table("Changed bookings and blocks", columns, moves),
    unlisted > 0 && h("p", "muted", `The list leaves out ${count(unlisted, "further booking")}.`),
    ...relabelledSeats(plan),
    lines.length > 0 && h("ul", {}, ...lines.map((line) => h("li", {}, line))),
    offSale &&
      h("p", "notice warning", `Not for sale afterwards: ${offSale}. ${whomToAsk("pricing")}`),
    ...plan.paused_seasons.map(({ title, reason }) =>
      h("p", "notice warning", `After this change, the season ${title} cannot be sold: ${reason}.`),
    ),
    consent.length > 0 &&
      checkbox(`Yes, ${consent.join(" and ")}`, { name: "force", required: "" }),
  ];
}

/** @param {SwapPlan} plan @param {string[]} lifted */
function summary(plan, lifted) {
  const { kept, moved, moves, shortened, rides_over, displaced, seated } = plan;
  const fitting = moves.filter((move) => !move.unfit_reason);
  const blocks = fitting.filter((move) => move.is_block);
  /** @param {Move} move */
  const stays = (move) => move.same_seats || (looksUnchanged(move) && !hasNoPlace(move));
  // A change needs no consent for a booking that lacks its place already.
  const unseated = fitting.filter((it) => hasNoPlace(it) && !it.is_block).length;
  const staying = plan.same_seats + fitting.filter((it) => !it.same_seats && stays(it)).length;
  const movedBlocks = blocks.filter((it) => !stays(it)).length;
  const reseated = moved - staying - rides_over - unseated - movedBlocks;
  // The plan counts a block that stays as it is like a booking.
  const blockIds = new Set([...lifted, ...moves.map((move) => move.block_id)]);
  const keptBlocks = plan.blocks.filter((it) => !blockIds.has(it.block_id)).length;
  const same = kept + staying - keptBlocks - blocks.filter(stays).length;
  const unfit = plan.unfit_bookings + plan.unfit_holds + unseated;
  const inOtherZone = moves.filter((move) => move.other_zones.length > 0).length;
  return [
    `${count(same + reseated + rides_over + unfit, "booking")}: ${same} with the same seats, ${reseated} reseated, ${unfit} not as sold.`,
    displaced > 0 && `Afterwards a seat is missing for ${count(displaced, "booking")}.`,
    seated > 0 && `The missing seats are found for ${count(seated, "booking")}.`,
    inOtherZone > 0 && `Another zone is used for ${count(inOtherZone, "booking")}.`,
    shortened > 0 && `The ride is shorter for ${count(shortened, "booking")}.`,
    rides_over > 0 && `The ride is over for ${count(rides_over, "booking")}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** A plan lists no booking that keeps its seats, even if it loses its zone. @param {SwapPlan} plan */
function mergeNotice({ zone_mapping, renamed_zones, kept }) {
  const merged = Object.keys(zone_mapping).filter((zone) => !Object.hasOwn(renamed_zones, zone));
  if (merged.length === 0 || kept === 0) return null;
  const text = `Bookings in ${merged.join(", ")} that keep their seats are not listed. Any refund for them is not known yet.`;
  return h("p", "notice warning", text);
}

/** @param {SwapPlan} plan */
function relabelledSeats({ relabelled, relabellings }) {
  if (relabelled === 0) return [];
  const part = relabelled > relabellings.length ? ` The first ${relabellings.length} follow.` : "";
  const text = `New labels for ${count(relabelled, "sold or reserved seat")}. The shop's buyers keep their places and get new tickets.${part}`;
  const list = table(
    "Seats with a new label",
    [
      { label: "Now", cell: (it) => it.label },
      { label: "Afterwards", cell: (it) => it.new_label },
    ],
    relabellings,
  );
  return [h("p", "notice warning", text), list];
}

/** @param {Move} move */
function newSeats({ new_seats, new_seat_labels }) {
  return seatList({ seats: new_seats, seat_labels: new_seat_labels });
}

/** @param {Move} move */
function looksUnchanged(move) {
  return !move.unfit_reason && !move.ride_over && newSeats(move) === seatList(move);
}

/** @param {Move} move */
function hasNoPlace({ new_zones, same_seats, ride_over, joined }) {
  return new_zones.length === 0 && !same_seats && !ride_over && !joined;
}

/** @param {Move} move */
function before(move) {
  const zones = move.zones.join(", ");
  const places = seatList(move) || (zones ? `Unnumbered places in ${zones}` : NO_SEAT);
  return move.is_block ? `Block of ${places}` : places;
}

/** @param {Move} move @param {SwapPlan} plan */
function after(move, { renamed_zones }) {
  if (move.unfit_reason && !move.is_kept)
    return `The ${move.is_block ? "block" : "reservation"} ends: ${move.unfit_reason}`;
  if (move.ride_over) return "Has arrived, and needs no place";
  if (move.joined) return "No seat change needed";
  const [zones, newZones] = [move.zones.join(", "), move.new_zones.join(", ")];
  if (move.is_kept && !newZones) return `${NO_SEAT}. The booking stays.`;
  const newNames = new Map(Object.entries(renamed_zones));
  const underNewNames = new Set(move.zones.map((zone) => newNames.get(zone) ?? zone));
  const hasOtherZones =
    underNewNames.size !== move.new_zones.length ||
    move.new_zones.some((zone) => !underNewNames.has(zone));
  const kinds = move.lost_attributes.join(" or ").replaceAll("_", "-");
  const notes = [
    move.missing > 0 && `no seat yet for ${move.missing} on all or a part of the ride`,
    zones && hasOtherZones && `${newZones} instead of ${zones}`,
    kinds && `no ${kinds} seat`,
    move.shortened && "a shorter ride",
  ].filter(Boolean);
  const label =
    move.same_seats && !move.unfit_reason ? `Same places, now ${newSeats(move)}` : newSeats(move);
  const places = looksUnchanged(move) ? "Same places" : label || `Places in ${newZones}`;
  return notes.length > 0 ? `${places} (${notes.join("; ")})` : places;
}

/** @param {SwapPlan} plan */
function otherChanges({ zone_mapping, allocations, classes, units, waitlist }) {
  const reasons = waitlist.map((party) => party.drop_reason);
  return [
    ...Object.entries(zone_mapping).map(([from, to]) => `Zone ${from} becomes ${to}`),
    ...allocations.map(
      ({ channel, places, new_places }) =>
        `${channel ? `Channel ${channel}` : "A block"} keeps ${new_places} of ${count(places, "place")}`,
    ),
    ...classes.map(classLine),
    ...units.map((unit) => {
      const effects = [
        unit.needs_force && "no longer a table or compartment of their own",
        unit.unsellable_seats.length > 0 &&
          `${count(unit.unsellable_seats.length, "other seat")} of their table or compartment cannot be sold`,
      ];
      return `${seatList(unit)}: ${effects.filter(Boolean).join("; ")}`;
    }),
    ...[...new Set(reasons)].map((reason) => {
      const requests = count(reasons.filter((other) => other === reason).length, "request");
      return `Waitlist: ${requests} ${reason ? `dropped (${reason})` : "served"}`;
    }),
  ];
}

/** @param {SwapPlan["classes"][number]} change */
function classLine({ name, zone, ends, new_zone, new_limit, needs_force }) {
  const title = `Fare class ${name} in ${zone ?? "all zones"}`;
  if (ends) return `${title} ends`;
  const limit = typeof new_limit === "number" ? count(new_limit, "place") : "no limit";
  const loss = needs_force ? ", and loses a limit or its sale window" : "";
  return `${title} continues in ${new_zone ?? "all zones"} with ${limit}${loss}`;
}

/** @param {SwapPlan} plan */
function losses(plan) {
  const { unfit_bookings, unfit_holds, unfit_blocks, shrunk, classes, units, waitlist } = plan;
  const [limits, tables, requests] = [classes, units, waitlist].map(
    (list) => list.filter((it) => it.needs_force).length,
  );
  const allocations = shrunk - limits - tables - requests;
  return [
    unfit_bookings > 0 && `change ${count(unfit_bookings, "booking")} as listed`,
    unfit_holds > 0 && `end ${count(unfit_holds, "unpaid reservation")}`,
    unfit_blocks > 0 && `lift ${count(unfit_blocks, "block")}`,
    allocations > 0 && `shrink ${count(allocations, "allocation")}`,
    limits > 0 && `drop ${count(limits, "class limit")}`,
    tables > 0 && `leave ${count(tables, "booking")} without a table or compartment`,
    requests > 0 && `drop ${count(requests, "waitlist request")}`,
  ].filter(Boolean);
}
