// Decides which seats of a list are adjacent. Where the list is ambiguous, the reader warns.
//
// - In a row, a gap separates two neighbouring aisle seats, and seats of different coaches, decks
//   or compartments.
// - The seats of a closed compartment are adjacent, apart from its side berths.
// - Without rows, numbers say nothing: 11 is beside 12 in one train, and beside 13 in another.
//   Seats are adjacent only if the whole coach is listed as benches, each between a window and the
//   aisle.
//
// Example: 11 window, 12 aisle, 13 aisle, 14 window gives `11 12 _ 13 14`. The order window,
// window, aisle, aisle does not form benches, and gives `11 _ 12 _ 13 _ 14`.

import { AISLE, WINDOW } from "../attributes.js";
import { berthLevels } from "./attributes.js";
import { areNear, type Listed } from "./order.js";

const UNCLEAR_AISLE =
  "an aisle seat is sold as adjacent to neither neighbour; mark the seats on both sides of the " +
  "aisle, or list it as a gap";
export const NO_AISLE =
  "no aisle is marked, so the whole row is sold as adjacent; mark the aisle seats";
const NO_BENCHES =
  "the list does not show which seats are side by side, so none are sold as adjacent; add rows " +
  "or compartments, or list each window seat next to its aisle seat and mark both";
const COMPARTMENT_SEATS = 12;
const BENCH_SEATS = 3;
/** Seats without rows are drawn in lines of at most this many. */
const LINE_SEATS = 4;
const SIDES = WINDOW | AISLE;

/** Adds the gaps of a row that is in its final order. Returns a warning. */
export function separateRow(seats: Listed[]): string | undefined {
  separate(seats, areInOtherParts);
  // The gaps that are added below explain no further aisle seat.
  const gaps = seats.slice(0, -1).map(({ gapFollows }) => gapFollows);
  let warning: string | undefined;
  for (const [index, seat] of seats.entries()) {
    const isBesideGap = gaps[index - 1] === true || gaps[index] === true;
    if (!isAisle(seat) || isBesideGap) continue;
    const left = seats[index - 1];
    const right = seats[index + 1];
    const isLeft = left !== undefined && isAisle(left);
    const isRight = right !== undefined && isAisle(right);
    // At the end of a row, the aisle may run past the row.
    const isUnclear = left !== undefined && right !== undefined && isLeft === isRight;
    if (isLeft || isUnclear) left.gapFollows = true;
    if (isRight || isUnclear) seat.gapFollows = true;
    if (isUnclear) warning = UNCLEAR_AISLE;
  }
  return warning;
}

export function showsAisle(seat: Listed): boolean {
  return isAisle(seat) || seat.gapFollows;
}

/** Whether a row of a vehicle has three seats side by side. */
export function mayHideAisle(seats: Listed[], hasCoaches: boolean): boolean {
  const isVehicle = hasCoaches || seats.some((seat) => sides(seat) & WINDOW);
  const startsThree = (seat: Listed, index: number): boolean =>
    !seat.gapFollows && !seats[index + 1]!.gapFollows;
  return isVehicle && seats.slice(0, -2).some(startsThree) && !seats.some(isBerth);
}

/** False for a saloon or an open bay, through which the aisle runs. */
export function isClosed(compartment: Listed[]): boolean {
  // A closed compartment has one seat on each side of its door.
  const aisleSeats = compartment.filter((seat) => isAisle(seat) && !isSideBerth(seat));
  return compartment.length <= COMPARTMENT_SEATS && aisleSeats.length <= 2;
}

export function separateCompartment(seats: Listed[]): void {
  separate(seats, (left, right) => {
    const crossesAisle = isSideBerth(left) !== isSideBerth(right);
    return crossesAisle || areInOtherParts(left, right);
  });
}

/** Divides seats without rows into the lines of a drawing. */
export function separateBenches(seats: Listed[]): { lines: Listed[][]; warning?: string } {
  const benches = benchesOf(seats);
  const lines: Listed[][] = [];
  for (const bench of benches ?? seats.map((seat) => [seat])) {
    bench.at(-1)!.gapFollows = false;
    const line = lines.at(-1);
    if (line !== undefined && line.length + bench.length <= LINE_SEATS) {
      line.at(-1)!.gapFollows = true;
      line.push(...bench);
    } else {
      lines.push(bench);
    }
  }
  return benches === undefined && seats.length > 1 ? { lines, warning: NO_BENCHES } : { lines };
}

/** Returns undefined if any seat does not fit, because the other benches may then be accidents. */
function benchesOf(seats: Listed[]): Listed[][] | undefined {
  const benches: Listed[][] = [];
  let bench: Listed[] = [];
  for (const seat of seats) {
    const fits = bench.length === 0 ? sides(seat) !== 0 : continues(bench, seat);
    if (!fits) return undefined;
    bench.push(seat);
    if ((sides(bench[0]!) | sides(seat)) === SIDES) {
      benches.push(bench);
      bench = [];
    }
  }
  return bench.length === 0 ? benches : undefined;
}

function continues(bench: Listed[], seat: Listed): boolean {
  const last = bench.at(-1)!;
  const repeatsSide = (sides(bench[0]!) & sides(seat)) !== 0;
  const isApart = last.gapFollows || areInOtherParts(last, seat) || !areNear(last, seat);
  return bench.length < BENCH_SEATS && !repeatsSide && !isApart;
}

function separate(seats: Listed[], areApart: (left: Listed, right: Listed) => boolean): void {
  for (const [index, left] of seats.slice(0, -1).entries())
    if (areApart(left, seats[index + 1]!)) left.gapFollows = true;
}

function areInOtherParts(left: Listed, right: Listed): boolean {
  return left.parts.some((part, index) => part !== right.parts[index]);
}

function sides({ seat }: Listed): number {
  return seat.attributes & SIDES;
}

function isAisle({ seat }: Listed): boolean {
  return (seat.attributes & AISLE) !== 0;
}

function isBerth({ seat }: Listed): boolean {
  return berthLevels(seat.attributes) > 0;
}

function isSideBerth(seat: Listed): boolean {
  return isAisle(seat) && isBerth(seat);
}
