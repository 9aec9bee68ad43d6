// How exchanges relate bookings to each other.

import type { HoldRef } from "../commands/types.js";
import type * as pb from "../generated/seatgrid/v1/inventory.js";
import { formatId } from "../ids.js";

export interface ExchangeLinks {
  /** The bookings that this one replaces, or will replace once it is confirmed. */
  replaces: HoldRef[];
  /** The new bookings of the last exchange that has replaced this one or some of its places. */
  replacedBy: HoldRef[];
  /** Whether `rebook` made the exchange of `replacedBy`, or without those the one of `replaces`. */
  rebooked: boolean;
}

export function exchangeLinks({ replaces, replacedBy, rebooked }: pb.ExchangeLinks): ExchangeLinks {
  return { replaces: replaces.map(bookingLink), replacedBy: replacedBy.map(bookingLink), rebooked };
}

export function bookingLink({ tripId, holdId }: pb.BookingLink): HoldRef {
  return { tripId, holdId: formatId(holdId) };
}
