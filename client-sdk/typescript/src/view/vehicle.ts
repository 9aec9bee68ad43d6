// The seats and zones of a trip, without their state.

import type { Layout } from "../model/definition.js";
import type { Seat, Trip } from "../model/state.js";

export class Vehicle {
  readonly numbers: ReadonlyMap<string, number>;

  constructor(
    /** Indexed by seat number. */
    readonly seats: readonly Omit<Seat, "state">[] = [],
    readonly zones: Layout["zones"] = [],
  ) {
    this.numbers = new Map(seats.map(({ name, number }) => [name, number]));
  }

  static ofTrip({ seats, zones }: Trip): Vehicle {
    return new Vehicle(
      seats.slice(),
      zones.map(({ zone, generalAdmission, totals }) => ({
        name: zone,
        capacity: generalAdmission ? totals.capacity : undefined,
      })),
    );
  }

  static ofLayout({ zones, rows = [] }: Layout): Vehicle {
    const seats: Omit<Seat, "state">[] = [];
    for (const [row, { deck = 0, places }] of rows.entries()) {
      for (const [place, given] of places.entries()) {
        if (given === null) continue;
        const seat = typeof given === "string" ? { seat: given } : given;
        const { seat: name, zone = zones[0]!.name, rank = 0, unit = 0 } = seat;
        const attributes = [...(seat.attributes ?? [])];
        seats.push({
          number: seats.length,
          name,
          zone,
          attributes,
          row,
          place,
          deck,
          rank,
          ...(unit > 0 && { unit }),
        });
      }
    }
    return new Vehicle(seats, zones);
  }
}
