// Derives the order of a row's seats, and its gaps, from their numbers.

import type { Seat } from "../builder.js";
import { numberOf } from "./cells.js";

export interface Listed {
  seat: Seat;
  label: string;
  line: number;
  gapFollows: boolean;
}

/**
 * Sorts numbered seats, unless they are listed with gaps or in a walking order, and marks a gap
 * where numbers are missing. Returns whether seats got other neighbours than in the list.
 */
export function arrange(seats: Listed[]): boolean {
  if (seats.some(({ label }) => numberOf(label) === undefined)) return false;
  const listed = seats.map(({ label }) => Number(label));
  const sorts = !seats.some(({ gapFollows }) => gapFollows) && !isWalkingOrder(listed);
  if (sorts) seats.sort((a, b) => Number(a.label) - Number(b.label));
  const steps = differences(seats.map(({ label }) => Number(label))).map(Math.abs);
  const usual = 2 * steps.filter((step) => step === 2).length > steps.length ? 2 : 1;
  for (const [index, step] of steps.entries()) seats[index]!.gapFollows ||= step > usual;
  return sorts && !runs(listed, 1) && !runs(listed, -1);
}

/**
 * Neighbours differ by at most 2, or the odd and the even numbers run in opposite directions, as
 * in 15, 11, 9, 1, 2, 4.
 */
function isWalkingOrder(numbers: number[]): boolean {
  const steps = differences(numbers);
  if (steps.every((step) => Math.abs(step) <= 2)) return true;
  const turns = steps.flatMap((step, index) => (step % 2 === 0 ? [] : [index + 1]));
  const [first, second] = [numbers.slice(0, turns[0]), numbers.slice(turns[0])];
  if (turns.length !== 1 || Math.min(first.length, second.length) < 2) return false;
  return [1, -1].some((direction) => runs(first, direction) && runs(second, -direction));
}

function differences(numbers: number[]): number[] {
  return numbers.slice(1).map((number, index) => number - numbers[index]!);
}

/** `direction` is 1 for ascending and -1 for descending numbers. */
function runs(numbers: number[], direction: number): boolean {
  return differences(numbers).every((step) => step * direction >= 0);
}
