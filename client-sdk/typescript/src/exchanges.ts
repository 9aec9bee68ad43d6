// Bundles whose confirm also cancels bookings.

import { bookingIdOf, ifRevisionOf } from "./arguments/carried.js";
import {
  heldBundle,
  toLeadTrip,
  wirePart,
  type HeldBundle,
  type HoldBundleRequest,
} from "./bundles.js";
import { wireSelection } from "./commands/build.js";
import type { HoldRef } from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { invalid } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/bundles.js";
import { newId, parseId } from "./ids.js";
import type { Part } from "./model/places.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

/**
 * A confirmed booking, or some of its places. A `Held` or a `Hold` is one. As in `cancel`, the
 * `seats` and `quantity` of such a result select nothing.
 */
export interface ReplacedBooking extends HoldRef, Part {
  /** The expected fencing token. The exchange fails with `HOLD_FENCED` if it has changed. */
  fence?: bigint;
  /** Replaces the `fence` of an earlier result. 0 skips the check. */
  ifFence?: bigint;
  /**
   * Fails with `VERSION_MISMATCH` unless this is its revision. Default: the `revision` of a
   * confirmed `Hold`. 0 skips the check.
   */
  ifRevision?: bigint;
}

/** Its `parts` may include places of the bookings that it replaces. */
export interface ExchangeRequest extends HoldBundleRequest {
  /** 1 to 16 bookings, on the same trips or on others. */
  replaces: readonly ReplacedBooking[];
  /** Allows named seats that are blocked. Needs the role `inventory-admin`. */
  takeBlocked?: boolean;
}

export function holdExchange(
  dispatcher: Dispatcher,
  request: ExchangeRequest,
  options?: CallOptions,
): Promise<HeldBundle> {
  return send(dispatcher, request, { confirm: false }, options);
}

export function exchange(
  dispatcher: Dispatcher,
  request: ExchangeRequest,
  options?: CallOptions,
): Promise<HeldBundle> {
  return send(dispatcher, request, { confirm: true }, options);
}

async function send(
  dispatcher: Dispatcher,
  { bundleId: id = newId(), parts, replaces, takeBlocked }: ExchangeRequest,
  { confirm }: { confirm: boolean },
  options: CallOptions | undefined,
): Promise<HeldBundle> {
  if (replaces.length === 0) throw invalid("replaces", "must have at least one booking");
  const request = {
    bundleId: parseId("bundleId", id),
    parts: parts.map(wirePart),
    replaces: replaces.map(wireReplaced),
    confirm,
    takeBlocked: Boolean(takeBlocked),
  };
  const rpc = toLeadTrip(dispatcher, id, parts);
  const response = await dispatcher.call(methods.holdExchange, request, rpc, options);
  // As for any confirm, `HOLD_CONFIRMED` tells the caller that the new booking stands.
  return heldBundle(id, response, confirm ? "HOLD_CONFIRMED" : "HOLD_FENCED");
}

function wireReplaced(booking: ReplacedBooking): pb.ReplacedBooking {
  return pb.ReplacedBooking.create({
    tripId: booking.tripId,
    holdId: parseId("holdId", bookingIdOf(booking)),
    ...wireSelection(booking.holdId, booking),
    fence: booking.ifFence ?? BigInt(booking.fence ?? 0),
    ifRevision: ifRevisionOf(booking),
  });
}
