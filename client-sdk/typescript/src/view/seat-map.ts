// A client-side seat map, kept up to date by a watch or by the change feed.

import { invalid, InvalidRequestError, RefusedError } from "../errors.js";
import type { FeedChange } from "../feed/read.js";
import { required, type Legs } from "../model/basics.js";
import type { SaleRules, Stop, TripDefinition } from "../model/definition.js";
import type { TripProgress } from "../model/progress.js";
import {
  removesTrip,
  type Change,
  type Owner,
  type Seat,
  type Totals,
  type Trip,
} from "../model/state.js";
import type { WatchEvent } from "../watch.js";
import { emptyTotals, Occupancy, occupy } from "./occupancy.js";
import { Vehicle } from "./vehicle.js";

/** What a view knows about its trip, apart from places. */
export interface ViewedTrip {
  tripId: string;
  title: string;
  stops: readonly Stop[];
  rules: SaleRules;
  /** 0 until the first snapshot or `OPENED` change. */
  version: bigint;
  incarnation: bigint;
  frozen: boolean;
  closed: boolean;
  cancelled: boolean;
  /** Whether the trip was deleted or archived. */
  removed: boolean;
  /** That of the last snapshot; see `Trip.namesId`. The feed has none. */
  namesId?: bigint;
  /** As of the last snapshot or definition. Compare its `leftAtMs` with the present time. */
  progress?: TripProgress;
}

const ON_SALE = { frozen: false, closed: false, cancelled: false, removed: false };

const SALE_CHANGES: Partial<Record<Change["kind"], Partial<ViewedTrip>>> = {
  FROZEN: { frozen: true },
  THAWED: { frozen: false },
  CLOSED: { closed: true },
  TRIP_CANCELLED: { closed: true, cancelled: true },
};

/**
 * The state of every place of one trip on every leg. Its queries give the results of `getTrip`
 * at the same version, and default to the whole trip.
 */
export class SeatMapView {
  #trip: ViewedTrip;
  #vehicle = new Vehicle();
  #occupancy = new Occupancy();

  constructor(tripId: string) {
    if (typeof tripId !== "string") throw invalid("tripId", "must be a string");
    const unknown = { title: "", stops: [], rules: {}, version: 0n, incarnation: 0n };
    this.#trip = { ...ON_SALE, ...unknown, tripId };
  }

  get trip(): Readonly<ViewedTrip> {
    return this.#trip;
  }

  /**
   * Applies an event of a watch that has `withOwners`, or a change of the feed. Returns false for
   * another trip's change and for a repeated one. Throws `VERSION_MISMATCH` if changes are missing.
   * After any error the view is unchanged.
   */
  apply(event: WatchEvent | FeedChange): boolean {
    if (!("type" in event)) {
      return event.tripId === this.#trip.tripId && this.#applyChange(event, event.definition);
    }
    return event.type === "change" ? this.#applyChange(event.change) : this.#replace(event.trip);
  }

  /** Every seat, with its state on the least available of `legs`. */
  seats(legs?: Legs): Seat[] {
    const range = this.#range(legs);
    return this.#vehicle.seats.map(({ number }) => this.#seat(number, range));
  }

  /** Returns undefined if the present vehicle has no such seat. */
  seat(name: string, legs?: Legs): Seat | undefined {
    const number = this.#vehicle.numbers.get(name);
    return number === undefined ? undefined : this.#seat(number, this.#range(legs));
  }

  /** The live holds, bookings and blocks by id. */
  get owners(): ReadonlyMap<string, Readonly<Owner>> {
    return this.#occupancy.owners;
  }

  /** The owners of a seat on `legs`, in the order of travel. */
  ownersOf(seat: string, legs?: Legs): Readonly<Owner>[] {
    const number = this.#vehicle.numbers.get(seat);
    const owners = number === undefined ? [] : this.#occupancy.ownersOf(number, this.#range(legs));
    return owners.sort((a, b) => a.legs.from - b.legs.from);
  }

  zones(legs?: Legs): Trip["zones"] {
    const range = this.#range(legs);
    const zones = this.#vehicle.zones.map(({ name, capacity }) => ({
      zone: name,
      generalAdmission: capacity !== undefined,
      totals: this.#occupancy.totalsOf(name, capacity ?? 0, range),
    }));
    const byName = new Map(zones.map(({ zone, totals }) => [zone, totals]));
    for (const { number, zone } of this.#vehicle.seats) {
      const totals = required("zone of a seat", byName.get(zone));
      totals.capacity++;
      totals.free++;
      occupy(totals, this.#occupancy.stateOf(number, range), 1);
    }
    return zones;
  }

  totals(legs?: Legs): Totals {
    const sum = emptyTotals(0);
    for (const { totals } of this.zones(legs)) {
      for (const key of Object.keys(sum) as (keyof Totals)[]) sum[key] += totals[key];
    }
    return sum;
  }

  #seat(number: number, legs: Legs): Seat {
    return { ...this.#vehicle.seats[number]!, state: this.#occupancy.stateOf(number, legs) };
  }

  #range(legs: Legs | undefined): Legs {
    const last = Math.max(this.#trip.stops.length - 1, 0);
    if (legs === undefined) return { from: 0, to: last };
    const { from, to } = legs;
    if ([from, to].every(Number.isInteger) && from >= 0 && from < to && to <= last) return legs;
    const message = `legs ${from}..${to} are not within the trip's stops 0..${last}`;
    throw new InvalidRequestError("INVALID_LEGS", message, "legs");
  }

  #replace(trip: Trip): boolean {
    const { tripId, title, stops, rules, version, incarnation, frozen, closed, cancelled } = trip;
    if (tripId !== this.#trip.tripId) throw invalid("event", `is a snapshot of the trip ${tripId}`);
    if (trip.owners === undefined) {
      throw invalid("event", "has no owners; watch with `withOwners`");
    }
    const sale = { frozen, closed, cancelled, removed: false };
    this.#trip = { tripId, title, stops, rules, version, incarnation, ...sale };
    if (trip.namesId !== undefined) this.#trip.namesId = trip.namesId;
    if (trip.progress !== undefined) this.#trip.progress = trip.progress;
    this.#vehicle = Vehicle.ofTrip(trip);
    this.#occupancy = new Occupancy(trip.owners);
    return true;
  }

  #applyChange(change: Change, definition?: TripDefinition): boolean {
    const { kind, version, after } = change;
    if (!this.#isNext(change)) return false;
    if (kind === "OPENED" || kind === "UPDATED") {
      this.#define(kind, definition ?? incomplete(change));
    } else if (removesTrip(change)) {
      this.#trip = { ...this.#trip, closed: true, removed: true };
      this.#occupancy = new Occupancy();
    } else if (change.seatNumbers.length + change.quantity > 0) {
      this.#occupancy.apply(change, after ?? incomplete(change));
    }
    this.#trip = { ...this.#trip, ...SALE_CHANGES[kind], version };
    return true;
  }

  /** An incarnation is the log position at which the trip was opened. */
  #isNext({ kind, version, position }: Change): boolean {
    const trip = this.#trip;
    if (kind === "OPENED") return position.index > trip.incarnation;
    if (position.index < trip.incarnation || version <= trip.version) return false;
    if (version === trip.version + 1n && !trip.removed) return true;
    const gap = `got change ${version} of ${trip.tripId} at version ${trip.version}`;
    const message = `the view ${gap}; apply a snapshot, or the feed from the trip's opening`;
    throw new RefusedError("VERSION_MISMATCH", message);
  }

  #define(kind: "OPENED" | "UPDATED", definition: TripDefinition): void {
    const { title, stops, rules, incarnation, layout, stopMapping } = definition;
    if (definition.layoutOmitted) {
      throw invalid("event", "omits a large layout; read the feed with `largeLayouts`");
    }
    const old = this.#vehicle;
    const vehicle = layout === undefined ? old : Vehicle.ofLayout(layout);
    const zones = new Map(definition.zoneMapping.map((each) => [each.oldZone, each.newZone]));
    const renumber = (seat: number): number =>
      required("seat for a kept booking", vehicle.numbers.get(old.seats[seat]!.name));
    const stop = (index: number): number => stopMapping[index] ?? index;
    const kept = kind === "OPENED" ? [] : [...this.owners.values()];
    this.#occupancy = new Occupancy(
      kept.map((owner) => ({
        ...owner,
        legs: { from: stop(owner.legs.from), to: stop(owner.legs.to) },
        seatNumbers: owner.seatNumbers.map(renumber),
        zone: zones.get(owner.zone) ?? owner.zone,
      })),
    );
    this.#vehicle = vehicle;
    const sale = kind === "OPENED" ? ON_SALE : {};
    this.#trip = { ...this.#trip, ...sale, title, stops, rules, incarnation };
    delete this.#trip.namesId;
    if (definition.progress !== undefined) this.#trip.progress = definition.progress;
  }
}

function incomplete({ version }: Change): never {
  throw invalid(
    "event",
    `${version} was stored without its owner's state or the trip's definition; start from a snapshot`,
  );
}
