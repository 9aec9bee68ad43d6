// The requests and results of pipelined commands. Times are Unix milliseconds of log time.

import type { HoldState, LatePolicy, Legs, Position, SeatAttribute } from "../model/basics.js";
import type { Layout, SaleRules, Stop } from "../model/definition.js";
import type { HoldPlaces, ListsPlaces, Part } from "../model/places.js";

export interface TripCommand {
  tripId: string;
  /** The idempotency key, a UUID. Set it to repeat an earlier call. */
  commandId?: string;
}

/** Names a hold or booking. A `Held` is one. */
export interface HoldRef {
  tripId: string;
  holdId: string;
}

export interface HoldCommand extends TripCommand, HoldRef {}

/** A command that can require the hold or booking that the caller has read. */
export interface ChangesHold extends HoldCommand {
  /** Fails with `VERSION_MISMATCH` unless this is its `Hold.revision`. Default: no check. */
  ifRevision?: bigint;
}

/** A request that names seats, zones or legs. */
export interface NamesPlaces {
  /**
   * The `namesId` of the trip that they were chosen from. Fails with `NAMES_CHANGED` if an update
   * has changed their meaning. Default: the `namesId` of a trip that is spread into the request.
   */
  ifNames?: bigint;
}

export interface NewHold extends NamesPlaces {
  tripId: string;
  /** The hold's id and idempotency key, a UUID. Default: a new one. */
  holdId?: string;
  /** Used for per-buyer limits. At most 64 bytes, without spaces. */
  buyerId?: string;
  /** Default: the whole trip. */
  legs?: Legs;
  /**
   * The boarding and alighting stop, each by id, else station, else name. Default: that end of the
   * trip. With `legs`, the hold fails with `VERSION_MISMATCH` unless the legs connect these stops.
   */
  fromStop?: string;
  toStop?: string;
  /** Time to live. Default: the trip's. */
  ttlMs?: number;
  /** Your order number. At most 128 bytes. */
  reference?: string;
  /** Sells from this channel's allocation instead of general sale. */
  channel?: string;
  /** Exempts a hold, but not a waitlist entry, from `closeAtDeparture`. */
  afterDeparture?: boolean;
  /**
   * Grants a hold although `setSale` has closed the sale, for a paid booking that a restore has
   * lost.
   */
  afterClose?: boolean;
  /**
   * Grants a hold although its buyer then exceeds `maxSeatsPerBuyer`, for places that replace
   * others. They still count.
   */
  overrideBuyerLimit?: boolean;
  /** The class that the places count against. */
  fareClass?: string;
  /** Takes the cheapest class that is open on all legs. */
  cheapestClass?: boolean;
  /** Skips the selection rules, and the limit and sale window of `fareClass`. */
  overrideRules?: boolean;
}

export type HoldRequest = NewHold & {
  /** The restricted kinds of seat that the buyer may take. */
  entitlements?: readonly SeatAttribute[];
} & (
    | { seats: readonly string[]; seatNumbers?: undefined }
    | { seatNumbers: readonly number[]; seats?: undefined }
  );

export interface HoldBestRequest extends NewHold {
  quantity: number;
  /** Default: any numbered zone. */
  zone?: string;
  /** Every seat must have all of `require` and none of `avoid`. */
  require?: readonly SeatAttribute[];
  avoid?: readonly SeatAttribute[];
  prefer?: readonly SeatAttribute[];
  /** Requires adjacent seats, which are otherwise only preferred. */
  adjacent?: boolean;
  /**
   * If no seats are free for the whole ride, grants it with the fewest seat changes, which
   * `places.segments` lists.
   */
  splitSeats?: boolean;
  entitlements?: readonly SeatAttribute[];
}

export interface HoldQuantityRequest extends NewHold {
  /** A general-admission zone. */
  zone: string;
  quantity: number;
}

export interface ExtendRequest extends ChangesHold {
  /** The new time to live, from now. Default: the trip's. */
  ttlMs?: number;
}

export interface BeginPaymentRequest extends ChangesHold {
  /** Default: the trip's maximum. */
  windowMs?: number;
}

export interface ConfirmRequest extends ChangesHold {
  /** The expected fencing token. Default: no check. */
  fence?: bigint;
  /** Default: the trip's policy. */
  late?: LatePolicy;
}

/**
 * The `seats` and `quantity` of an earlier result select nothing: `cancel(held)` cancels all. For a
 * booking with a `ride`, seats must be those of one segment, and a quantity takes those without a
 * place first.
 */
export interface CancelRequest extends ChangesHold, Part, NamesPlaces {
  /** The expected fencing token, which keeps a former owner from cancelling after a transfer. */
  fence?: bigint;
  /** Replaces the `fence` of an earlier result. 0 skips the check. */
  ifFence?: bigint;
}

export interface SwapRequest extends ChangesHold, NamesPlaces {
  give: readonly string[];
  /**
   * As many seats as in `give`. A seat in both lists stays. Consecutive swaps of a batch can take
   * each other's seats.
   */
  take: readonly string[];
  /** Skips the selection rules and the limit of the fare class. */
  overrideRules?: boolean;
  /** The expected fencing token. Default: no check. */
  fence?: bigint;
}

export interface BlockRequest extends TripCommand, NamesPlaces {
  /** Set either these, or `zone` and `quantity`. */
  seats?: readonly string[];
  zone?: string;
  quantity?: number;
  legs?: Legs;
  reason?: string;
}

export interface UnblockRequest extends TripCommand, Part, NamesPlaces {
  blockId: string;
}

export interface SetSaleRequest extends TripCommand {
  /** `FREEZE` pauses the sale until `THAW`. `CLOSE` is permanent. */
  action: "FREEZE" | "THAW" | "CLOSE";
}

export interface OpenTripRequest extends TripCommand {
  title?: string;
  layout: Layout;
  /** At least two stops or their names. Default: a single leg. */
  stops?: readonly (Stop | string)[];
  rules?: SaleRules;
  /** An opaque 64-bit tag. */
  source?: bigint;
  /** Identifies the trip within `source`. At most 512 bytes. */
  sourceKey?: string;
}

export interface Done {
  position: Position;
  /**
   * Whether an earlier attempt executed the command. The client's own retries set it too, so it
   * does not prove that your code has seen the result before.
   */
  replayed: boolean;
}

export interface HoldResult extends Done {
  /** The hold's present state, which can be a later one if the result is replayed. */
  state: HoldState;
  /** Its present places. If a live hold has none here, it has those that it was granted. */
  places?: HoldPlaces;
}

/** A granted hold. It expires unless it is confirmed or released. */
export interface Held extends HoldResult, HoldRef, ListsPlaces {
  /** The fencing token, checked on confirm. */
  fence: bigint;
  expiresAtMs: number;
  /**
   * The seat names chosen by the server, or else the names in the request. For a split hold, those
   * of the first of `places.segments`.
   */
  seats: string[];
  /** The class that the places count against, if any. */
  fareClass?: string;
}

export interface Extended extends HoldResult {
  expiresAtMs: number;
}

export interface PaymentBegun extends HoldResult {
  /** The end of the payment window. */
  pinnedUntilMs: number;
}

export interface Confirmed extends HoldResult {
  /** The booking's fencing token. */
  fence: bigint;
  /** Whether the hold had expired and its seats were reacquired. */
  reacquired: boolean;
}

export interface Swapped extends HoldResult {
  /** The new fencing token. */
  fence: bigint;
}

export interface Reduced extends Done {
  /** Places that are still booked or blocked. */
  left: number;
  /** What is left of a booking. */
  places?: HoldPlaces;
}

export interface Blocked extends Done {
  tripId: string;
  blockId: string;
}

export interface Opened extends Done {
  /** Capacity per leg: numbered seats plus general admission. */
  places: number;
  /** The number of legs. */
  legs: number;
}

/** The request and result of each command that a batch can contain. */
export interface Commands {
  hold: { request: HoldRequest; result: Held };
  holdBest: { request: HoldBestRequest; result: Held };
  holdQuantity: { request: HoldQuantityRequest; result: Held };
  extend: { request: ExtendRequest; result: Extended };
  beginPayment: { request: BeginPaymentRequest; result: PaymentBegun };
  confirm: { request: ConfirmRequest; result: Confirmed };
  release: { request: ChangesHold; result: HoldResult };
  cancel: { request: CancelRequest; result: Reduced };
  swap: { request: SwapRequest; result: Swapped };
  block: { request: BlockRequest; result: Blocked };
  unblock: { request: UnblockRequest; result: Reduced };
  setSale: { request: SetSaleRequest; result: Done };
}

type InBatch<Request> = Request extends unknown
  ? Omit<Request, "tripId"> & { tripId?: string }
  : never;

/** A request with the name of its method as `type`. Its trip defaults to the batch's. */
export type BatchCommand = {
  [Type in keyof Commands]: { type: Type } & InBatch<Commands[Type]["request"]>;
}[keyof Commands];

export interface BatchRequest<List extends readonly BatchCommand[]> extends TripCommand {
  /** At most 64. Ids that they omit are derived from the batch's `commandId`. */
  commands: List;
}

export interface Batched<List extends readonly BatchCommand[]> extends Done {
  /** One result per command, in order. */
  results: { -readonly [At in keyof List]: Commands[List[At]["type"]]["result"] };
}
