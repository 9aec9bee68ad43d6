// The buttons that open the dialogs for one confirmed booking.

import { hasPassed } from "../api/clock.js";
import { form, submitButton } from "../ui/form.js";
import { STAFF, loadSubject } from "./agent.js";
import { openExchange } from "./exchange.js";
import { openGiveUp } from "./give-up.js";
import { openReturn, policyAllows } from "./returns.js";
import { openSeatChange } from "./seat-change.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Agent, Subject } from "./agent.js" */

/**
 * @param {Agent} agent
 * @param {Booking} booking
 * @param {string} label
 * @param {(subject: Subject) => unknown} open Gets the tickets as they are at the click.
 */
export function changeButton(agent, booking, label, open) {
  return form(() => loadSubject(agent, booking).then(open), submitButton(label, "secondary"));
}

/**
 * A buyer gets only those that the policy allows.
 * @param {Agent} agent
 * @param {Booking} booking
 * @param {() => unknown} reload
 */
export function changeButtons(agent, booking, reload) {
  const isStaff = agent === STAFF;
  /** @param {Booking} replacement */
  const review = ({ id }) => (isStaff ? reload() : location.assign(`#/bookings/${id}`));
  const mayGiveUp =
    !isStaff && !policyAllows(booking, "refundable") && !hasPassed(booking.begins_at);
  return [
    booking.seats.length > 0 &&
      booking.seat_changes.length === 0 &&
      !booking.disruption?.tickets.length &&
      (isStaff || !hasPassed(booking.begins_at)) &&
      changeButton(agent, booking, "Change seat", (it) => openSeatChange(it, reload)),
    (isStaff || policyAllows(booking, "exchangeable")) &&
      changeButton(agent, booking, "Exchange tickets", (it) => openExchange(it, review)),
    (isStaff || policyAllows(booking, "refundable")) &&
      changeButton(agent, booking, "Return tickets", (it) => openReturn(it, reload)),
    mayGiveUp && changeButton(agent, booking, "Give up tickets", (it) => openGiveUp(it, reload)),
  ];
}
