// The free places of many rides, in one call.

import { wireSeller, type Seller } from "./availability.js";
import type { Dispatcher } from "./dispatcher.js";
import { invalid, type AnyError } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/inventory.js";
import {
  enumNames,
  legs,
  position,
  required,
  wireMs,
  type Legs,
  type Position,
} from "./model/basics.js";
import type { CallOptions } from "./options.js";
import { readOf } from "./queries.js";
import { Failure } from "./transport/failure.js";
import { methods } from "./transport/methods.js";

const MAX_STALENESS_MS = 2 ** 32 - 1;

export type SaleStatus = keyof typeof pb.SaleStatus;
const saleStatus = enumNames<SaleStatus>(pb.SaleStatus);

/** A question about one ride. The ride and the seller are named as in a hold. */
export interface Enquiry extends Seller {
  tripId: string;
  legs?: Legs;
  fromStop?: string;
  toStop?: string;
  /** Asks for `together`, for this many passengers. */
  partySize?: number;
  /** See `ReadOptions.after`. */
  after?: Position;
}

export interface EnquiryQuery {
  /** At most 256, on any trips. */
  items: readonly Enquiry[];
  /** Lets any replica answer whose state is at most this old. Default: linearizable. */
  maxStalenessMs?: number;
}

export interface ZonePlaces {
  zone: string;
  /** The most that the seller can hold. 0 once the sale has closed. */
  available: number;
  /** Including those that are kept for other sellers. */
  free: number;
  /** Held or booked. */
  taken: number;
  /** With `partySize`: whether the party can sit together. */
  together?: boolean;
}

export interface EnquiryAnswer {
  sale: SaleStatus;
  zones: ZonePlaces[];
  /** Ordered by zone, then cheapest first. `zone` is empty for all zones. */
  classes: { name: string; zone: string; rank: number; available: number }[];
  version: bigint;
  legs: Legs;
  /** See `Trip.namesId`. */
  namesId?: bigint;
  /** As `after`, it keeps a later read from showing an earlier state. */
  position: Position;
}

/** An item fails on its own. */
export type EnquiryResult =
  | { tripId: string; answer: EnquiryAnswer; error?: undefined }
  | { tripId: string; answer?: undefined; error: AnyError };

export async function enquire(
  dispatcher: Dispatcher,
  query: EnquiryQuery,
  options?: CallOptions,
): Promise<EnquiryResult[]> {
  // Checked here, so that an unknown option is reported first, as by the other methods.
  if (!(query as Partial<EnquiryQuery>).items) throw invalid("items", "is required");
  const items = [...query.items];
  const routes = items.map((item) => readOf(dispatcher, item.tripId, item.after));
  const first = routes.at(0);
  if (first === undefined) return [];
  const stalenessMs = Number(wireMs("maxStalenessMs", query.maxStalenessMs));
  const request = pb.EnquireRequest.create({
    items: items.map(wireEnquiry),
    maxStalenessMs: Math.min(stalenessMs, MAX_STALENESS_MS),
  });
  const rpc = {
    shard: first.shard,
    anyNode: stalenessMs > 0 || routes.every((route) => route.anyNode),
    // After a restart a node builds summaries, and an early attempt would add to its work.
    timeoutMs: dispatcher.settings.attemptTimeoutMs,
  };
  const { results } = await dispatcher.call(methods.enquire, request, rpc, options);
  return items.map(({ tripId }, index): EnquiryResult => {
    const result = required("result", results[index]?.result);
    return result.$case === "answer"
      ? { tripId, answer: answer(result.value) }
      : { tripId, error: Failure.fromProblem(result.value).toError() };
  });
}

function wireEnquiry(item: Enquiry): pb.Enquiry {
  return pb.Enquiry.create({
    tripId: item.tripId,
    legs: item.legs,
    fromStop: item.fromStop,
    toStop: item.toStop,
    seller: wireSeller(item),
    partySize: item.partySize,
    minPosition: item.after?.index,
  });
}

function answer(wire: pb.EnquiryAnswer): EnquiryAnswer {
  return {
    sale: saleStatus(wire.sale),
    zones: wire.zones,
    classes: wire.classes,
    version: wire.version,
    legs: legs(wire.legs),
    ...(wire.namesId > 0 && { namesId: wire.namesId }),
    position: position(wire.position),
  };
}
