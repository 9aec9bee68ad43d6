// Derives the order of a row's seats, and its gaps, from coordinates.

import { sum, type Point } from "./frame.js";

/** Gaps inserted between two neighbouring seats. */
const MAX_GAPS = 8;
/** An order replaces a preferred one only if its path is shorter than this fraction. */
const CLEARLY_SHORTER = 0.98;

export function centre(points: readonly Point[]): Point {
  const mean = (axis: keyof Point): number => sum(points.map((each) => each[axis])) / points.length;
  return { x: mean("x"), y: mean("y") };
}

/** Puts neighbours next to each other, and inserts null where the spacing is unusually wide. */
export function arrange<T extends Point>(seats: T[]): (T | null)[] {
  let order = alongMainAxis(seats);
  for (const other of [seats, aroundCentre(seats)]) {
    if (sum(steps(other)) < CLEARLY_SHORTER * sum(steps(order))) order = other;
  }
  const distances = steps(order);
  // The pitch is the lower quartile: in a row of pairs, half of the distances are aisles.
  const pitch = distances.toSorted((a, b) => a - b)[distances.length >> 2] ?? 0;
  return order.flatMap((seat, index) => {
    const before = distances[index - 1] ?? 0;
    if (!(pitch > 0 && before > 1.5 * pitch)) return [seat];
    const gaps = Math.min(Math.round(before / pitch) - 1, MAX_GAPS);
    return [...Array<null>(gaps).fill(null), seat];
  });
}

function distance(a: Point, b: Point): number {
  const [dx, dy] = [a.x - b.x, a.y - b.y];
  // Unlike Math.hypot, this is exact for whole distances, which can lie on the limit for a gap.
  return Math.sqrt(dx * dx + dy * dy);
}

function steps(order: Point[]): number[] {
  return order.slice(1).map((point, index) => distance(order[index]!, point));
}

function alongMainAxis<T extends Point>(seats: T[]): T[] {
  const spread = (axis: keyof Point): number => {
    const values = seats.map((seat) => seat[axis]);
    return Math.max(...values) - Math.min(...values);
  };
  const axis = spread("x") >= spread("y") ? "x" : "y";
  return seats.toSorted((a, b) => a[axis] - b[axis]);
}

/** The order around a table or horseshoe, starting after its widest opening. */
function aroundCentre<T extends Point>(seats: T[]): T[] {
  const { x, y } = centre(seats);
  const angle = (seat: Point): number => Math.atan2(seat.y - y, seat.x - x);
  const order = seats.toSorted((a, b) => angle(a) - angle(b));
  const openings = order.map((seat, index) => distance(seat, order.at(index - 1)!));
  const start = openings.lastIndexOf(Math.max(...openings));
  return [...order.slice(start), ...order.slice(0, start)];
}
