// Buyers and staff use the same dialogs, with different routes.

import { userRequest } from "../api/session.js";
import { staffRequest } from "../console/api.js";

/** @import { Requester, Schema } from "#api" */
/** @import { Booking } from "../api/types.js" */

/** @typedef {{request: Requester, root: "" | "/operator"}} Agent */
/** @typedef {Schema<"TicketOptions">} TicketOptions */
/**
 * What a dialog acts on.
 * @typedef {{agent: Agent, booking: Booking, options: Schema<"BookingOptions">}} Subject
 */

/** @type {Agent} */
export const BUYER = { request: userRequest, root: "" };
/** @type {Agent} */
export const STAFF = { request: staffRequest, root: "/operator" };

/** @param {Agent} agent @param {Booking} booking @returns {Promise<Subject>} */
export async function loadSubject(agent, booking) {
  const { data } = await agent.request("GET", `${agent.root}/bookings/${booking.id}/options`);
  return { agent, booking, options: data };
}
