// Derives the order of rows and seats, and the gaps in a row, from their numbers.

import type { Seat } from "../builder.js";
import { numberOf } from "./cells.js";

const SEATS_SORTED = "the row's seats are sorted by number, not kept in the listed order";
const ROWS_SORTED = "the rows are sorted by number, not kept in the listed order";
const LETTERS_KEPT = "letters in the order A, AA, B are kept in that order";
const JUMP_KEPT = "seats are sold as adjacent although their numbers jump; list any gap";

interface Labelled {
  label: string;
}

export interface Listed {
  seat: Seat;
  label: string;
  line: number;
  /** Its coach, deck and compartment. */
  parts: string[];
  gapFollows: boolean;
}

/** Sorts numbered rows, and those that were sorted as text. Returns a warning. */
export function arrangeRows(rows: Labelled[]): string | undefined {
  const areNumbers = rows.every(({ label }) => numberOf(label) !== undefined);
  if (!areNumbers && !areNumbersInTextOrder(rows))
    return areLettersInTextOrder(rows) ? LETTERS_KEPT : undefined;
  rows.sort(byNumber);
  return areNumbers ? undefined : ROWS_SORTED;
}

/**
 * Sorts numbered seats, unless they are listed with gaps or in a walking order, and marks a gap
 * where numbers are missing. Labels such as `A10` count as numbers only if they were sorted as
 * text. Returns a warning.
 */
export function arrange(seats: Listed[]): string | undefined {
  const hasGaps = seats.some(({ gapFollows }) => gapFollows);
  const isTextOrder = !hasGaps && areNumbersInTextOrder(seats);
  if (!isTextOrder && seats.some(({ label }) => numberOf(label) === undefined)) {
    if (areLettersInTextOrder(seats)) return LETTERS_KEPT;
    return hasJump(seats) ? JUMP_KEPT : undefined;
  }
  const numbers = (): number[] => seats.map((seat) => splitNumber(seat)!.number);
  const listed = numbers();
  const sorts = isTextOrder || (!hasGaps && !isWalkingOrder(listed));
  if (sorts) seats.sort(byNumber);
  const steps = differences(numbers()).map(Math.abs);
  const usual = 2 * steps.filter((step) => step === 2).length > steps.length ? 2 : 1;
  for (const [index, step] of steps.entries()) seats[index]!.gapFollows ||= step > usual;
  return isTextOrder || (sorts && !runs(listed, 1) && !runs(listed, -1)) ? SEATS_SORTED : undefined;
}

/** Sorts seats by number if a spreadsheet has sorted them as text. */
export function undoTextOrder(seats: Listed[]): void {
  const hasGaps = seats.some(({ gapFollows }) => gapFollows);
  if (!hasGaps && areNumbersInTextOrder(seats)) seats.sort(byNumber);
}

/** False if their numbers differ by more than 2. */
export function areNear(first: Listed, second: Listed): boolean {
  const a = splitNumber(first);
  const b = splitNumber(second);
  return a === undefined || b === undefined || Math.abs(a.number - b.number) <= 2;
}

/** The last number of a label, with the text before and after it. */
function splitNumber({
  label,
}: Labelled): { prefix: string; number: number; suffix: string } | undefined {
  const [, prefix = "", digits = "", suffix = ""] = /^(.*?)(\d+)(\D*)$/s.exec(label) ?? [];
  const number = numberOf(digits);
  return number === undefined ? undefined : { prefix, number, suffix };
}

/** Both labels must have a number. */
function byNumber(first: Labelled, second: Labelled): number {
  const [a, b] = [splitNumber(first)!, splitNumber(second)!];
  return compare(a.prefix, b.prefix) || a.number - b.number || compare(a.suffix, b.suffix);
}

function byText(a: Labelled, b: Labelled): number {
  return compare(a.label, b.label);
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

function isMonotonic(items: Labelled[], order: (a: Labelled, b: Labelled) => number): boolean {
  const steps = items.slice(1).map((item, index) => order(items[index]!, item));
  return steps.every((step) => step <= 0) || steps.every((step) => step >= 0);
}

/** As in A1, A10, A2. */
function areNumbersInTextOrder(items: Labelled[]): boolean {
  return isMonotonic(items, byText) && items.every(splitNumber) && !isMonotonic(items, byNumber);
}

/** As in A, AA, B. Halls put AA before A or after Z, so the right order is not known. */
function areLettersInTextOrder(items: Labelled[]): boolean {
  const areShort = items.every(({ label }) => /^[A-Za-z]{1,2}$/.test(label));
  const byLength = (a: Labelled, b: Labelled): number => a.label.length - b.label.length;
  return areShort && isMonotonic(items, byText) && !isMonotonic(items, byLength);
}

/** Whether seats such as A1 and A10 are adjacent. */
function hasJump(seats: Listed[]): boolean {
  const parts = seats.map(splitNumber);
  return seats.some(({ gapFollows }, index) => {
    const [a, b] = [parts[index], parts[index + 1]];
    return !gapFollows && a && a.prefix === b?.prefix && Math.abs(a.number - b.number) > 2;
  });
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
