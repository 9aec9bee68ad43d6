// The holds, bookings and blocks of a trip, indexed by seat and by general-admission zone.

import type { Legs, SeatState } from "../model/basics.js";
import { AllPlaces } from "../model/places.js";
import type { Change, Owner, OwnerState, Totals } from "../model/state.js";

/** From the most to the least available. */
const STATES: SeatState[] = ["FREE", "HELD", "PAYING", "SOLD", "BLOCKED"];

export function emptyTotals(capacity: number): Totals {
  return { capacity, free: capacity, held: 0, paying: 0, sold: 0, blocked: 0 };
}

/** Moves free places to `state`. A negative count moves them back. */
export function occupy(totals: Totals, state: SeatState, count: number): void {
  totals.free -= count;
  totals[state.toLowerCase() as keyof Totals] += count;
}

/** Owners are replaced and never modified, so callers may keep them. */
export class Occupancy {
  readonly owners = new Map<string, Owner>();
  readonly #bySeat = new Map<number, Owner[]>();
  /** The totals of each leg, for a capacity of 0. */
  readonly #byZone = new Map<string, Totals[]>();

  constructor(owners: Iterable<Owner> = []) {
    for (const owner of owners) this.#add(owner);
  }

  apply(change: Change, after: OwnerState): void {
    const { holdId, buyerId, legs, zone } = change;
    let { seatNumbers, quantity } = change;
    const before = this.owners.get(holdId);
    if (before !== undefined) this.#remove(before);
    if (after.state === "FREE") {
      if (before === undefined) return;
      const freed = new Set(seatNumbers);
      seatNumbers = before.seatNumbers.filter((seat) => !freed.has(seat));
      quantity = before.quantity - quantity;
      if (seatNumbers.length + quantity > 0) this.#add({ ...before, seatNumbers, quantity });
      return;
    }
    if (change.kind === "SWAPPED_IN" && before !== undefined) {
      seatNumbers = [...before.seatNumbers, ...seatNumbers];
      quantity += before.quantity;
    }
    this.#add({ ...after, holdId, buyerId, legs, seatNumbers, zone, quantity });
  }

  ownersOf(seat: number, { from, to }: Legs): Owner[] {
    return (this.#bySeat.get(seat) ?? []).filter(({ legs }) => legs.from < to && from < legs.to);
  }

  /** The state of a seat on the least available of `legs`. */
  stateOf(seat: number, legs: Legs): SeatState {
    const ranks = this.ownersOf(seat, legs).map(({ state }) => STATES.indexOf(state));
    return STATES[Math.max(0, ...ranks)]!;
  }

  /** The totals of a general-admission zone on the fullest of `legs`. */
  totalsOf(zone: string, capacity: number, { from, to }: Legs): Totals {
    const onLegs = this.#byZone.get(zone)?.slice(from, to) ?? [];
    const fullest = onLegs.reduce((a, b) => (b.free < a.free ? b : a), emptyTotals(0));
    return { ...fullest, capacity, free: capacity + fullest.free };
  }

  #add(given: Owner): void {
    const seatNumbers = given.seatNumbers.toSorted((a, b) => a - b);
    const allPlaces = new AllPlaces(given.holdId, undefined, given.quantity);
    const owner = { ...given, legs: { ...given.legs }, seatNumbers, allPlaces };
    this.owners.set(owner.holdId, owner);
    for (const seat of seatNumbers)
      this.#bySeat.set(seat, [...(this.#bySeat.get(seat) ?? []), owner]);
    this.#count(owner, owner.quantity);
  }

  #remove(owner: Owner): void {
    this.owners.delete(owner.holdId);
    for (const seat of owner.seatNumbers) {
      const others = this.#bySeat.get(seat)!.filter((other) => other !== owner);
      this.#bySeat.set(seat, others);
    }
    this.#count(owner, -owner.quantity);
  }

  #count({ zone, legs, state }: Owner, quantity: number): void {
    if (quantity === 0) return;
    const onLegs = this.#byZone.get(zone) ?? [];
    this.#byZone.set(zone, onLegs);
    for (let leg = legs.from; leg < legs.to; leg++)
      occupy((onLegs[leg] ??= emptyTotals(0)), state, quantity);
  }
}
