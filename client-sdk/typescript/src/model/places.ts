// The places of a hold, and how a result's own places differ from a caller's selection.

import { invalid } from "../errors.js";
import type * as pb from "../generated/seatgrid/v1/inventory.js";
import { formatId } from "../ids.js";
import { legs, type Legs } from "./basics.js";
import { presentRide, type Ride } from "./ride.js";

/** The places that a hold or booking had when the reply was sent. */
export interface HoldPlaces {
  seats: string[];
  /** Set for general admission only. */
  zone: string;
  quantity: number;
  /** In the trip's present list of stops. */
  legs: Legs;
  /** Whether a trip update or a swap has given the hold other places than it was granted. */
  moved: boolean;
  /** For a split booking: all segments in travel order. `seats` and `legs` are the first's. */
  segments?: Segment[];
  /** See `Hold.ride`. */
  ride?: Ride;
}

/** The places of a booking between two changes. */
export interface Segment {
  /** Its id in listings and in the feed. The first segment has the id of the booking. */
  holdId: string;
  seats: string[];
  legs: Legs;
  /** Set for general admission, which only the segments of a booking with a `Ride` have. */
  zone?: string;
  quantity?: number;
}

/** Selects seats or general-admission places. Omit both for all of them. */
export interface Part {
  seats?: readonly string[];
  quantity?: number;
}

/** A result that lists places, and can be passed as a reference to its hold or block. */
export interface ListsPlaces {
  /**
   * A copy of the result's `seats` and `quantity`. While they are equal to it, `cancel` and
   * `unblock` act on all present places. Keep it when storing the result.
   */
  allPlaces?: Part & { id: string };
}

/** The public fields survive serialization. The private ones are known only in this process. */
export class AllPlaces {
  readonly seats: readonly string[] | undefined;
  readonly #original: readonly string[] | undefined;
  readonly #isPrivateId: boolean;
  #result: object | undefined;

  constructor(
    readonly id: string,
    seats: readonly string[] | undefined,
    readonly quantity?: number,
    isPrivateId = false,
  ) {
    this.seats = seats?.slice();
    this.#original = seats;
    this.#isPrivateId = isPrivateId;
  }

  /** Whether the hold's id was generated for its request, so that no other request has it. */
  static hasPrivateId({ allPlaces }: ListsPlaces): boolean {
    return allPlaces !== undefined && #isPrivateId in allPlaces && allPlaces.#isPrivateId;
  }

  /** Returns what the caller selected, without the fields that came with a result for `id`. */
  static selection(id: string, request: Part & ListsPlaces & { ride?: Ride }): Part {
    const { seats, quantity, allPlaces: all } = request;
    if (!all || all.id !== id) return { seats, quantity };
    // An empty selection equals the `seats` of standing places, but must not select everything.
    const isOtherEmptyList = seats?.length === 0 && #original in all && all.#original !== seats;
    const isOwn = JSON.stringify(seats) === JSON.stringify(all.seats) && !isOtherEmptyList;
    const selected = {
      seats: isOwn ? undefined : seats,
      quantity: quantity === all.quantity ? undefined : quantity,
    };
    const isWhole = selected.seats === undefined && selected.quantity === undefined;
    const listed = (seats?.length ?? 0) + (quantity ?? 0);
    const listsPartOfParty = listed > 0 && listed < (request.ride?.quantity ?? 0);
    const isUntouched =
      #result in all && (all.#result === request || (!quantity && all.#original === seats));
    // The caller may have selected just the listed places, which must not cancel the whole party.
    if (isWhole && listsPartOfParty && !isUntouched) {
      const advice = "pass only `tripId`, `holdId` and `fence`, with or without a selection";
      const field = quantity ? "quantity" : "seats";
      throw invalid(
        field,
        `could mean these places or the whole party, which is larger; ${advice}`,
      );
    }
    return selected;
  }

  /** Remembers the result that has them, which is thus known to select nothing. */
  static bind<Result extends { allPlaces: AllPlaces }>(result: Result): Result {
    result.allPlaces.#result = result;
    return result;
  }
}

/** Returns the `places` property of a result, or no property if the reply has none. */
export function presentPlaces({ places }: { places?: pb.HoldPlaces }): { places?: HoldPlaces } {
  return places === undefined ? {} : { places: holdPlaces(places) };
}

export function holdPlaces({ segments, ride, ...first }: pb.HoldPlaces): HoldPlaces {
  return { ...first, legs: legs(first.legs), ...presentSegments(segments), ...presentRide(ride) };
}

/** Returns the `segments` property of a result, or no property if the hold is not split. */
export function presentSegments(wire: pb.SeatSegment[]): { segments?: Segment[] } {
  return wire.length === 0 ? {} : { segments: wire.map(segment) };
}

export function segment({ holdId, seats, zone, quantity, ...wire }: pb.SeatSegment): Segment {
  const standing = quantity > 0 && { zone, quantity };
  return { holdId: formatId(holdId), seats, legs: legs(wire.legs), ...standing };
}
