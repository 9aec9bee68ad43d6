// Ranks seats by their distance from a focal point. Places and rows are one unit apart, all rows
// are centred on one axis, and each deck lies behind the previous one.

import type { NamedRow, Seat } from "./builder.js";
import type { Point } from "./frame.js";
import { MAX_RANK } from "./limits.js";
import { centre } from "./row-order.js";

/** Ranks every seat by its explicit rank, then by its distance from the midpoint of `focus`. */
export function rankByDistance(rows: readonly NamedRow[], focus: readonly Seat[]): void {
  const points = new Map<Seat, Point>();
  for (const [y, { places }] of rows.entries()) {
    for (const [place, seat] of places.entries()) {
      if (seat !== null) points.set(seat, { x: place - (places.length - 1) / 2, y });
    }
  }
  const middle = centre(focus.map((seat) => points.get(seat)!));
  const seats = [...points].map(([seat, { x, y }]) => {
    const [dx, dy] = [x - middle.x, y - middle.y];
    return { seat, explicit: seat.rank || MAX_RANK + 1, distance: dx * dx + dy * dy };
  });
  type Entry = (typeof seats)[number];
  const compare = (a: Entry, b: Entry): number =>
    a.explicit - b.explicit || a.distance - b.distance;
  const ties: Seat[][] = [];
  for (const [index, entry] of seats.sort(compare).entries()) {
    if (index === 0 || compare(seats[index - 1]!, entry) !== 0) ties.push([]);
    ties.at(-1)!.push(entry.seat);
  }
  const tiesPerRank = Math.ceil(ties.length / MAX_RANK);
  for (const [index, tied] of ties.entries()) {
    for (const seat of tied) seat.rank = Math.floor(index / tiesPerRank) + 1;
  }
}
