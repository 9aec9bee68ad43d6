// Imports pretix seating plans. Categories become zones, plan zones become decks, and `seat_guid`
// becomes the seat name. Unknown keys are ignored.

import type { Layout } from "../model/definition.js";
import type { Builder, Seat } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { checkRange } from "./error.js";
import type { Point } from "./frame.js";
import { asColor, optional } from "./geometry-keys.js";
import * as limits from "./limits.js";
import { areas, displayLabel, itemsOf, position } from "./pretix-geometry.js";
import { arrange } from "./row-order.js";
import { trim, truncate } from "./strings.js";

/** The zone of seats that have no category. */
const DEFAULT_ZONE = "Uncategorized";

type Placed = Seat & Point & { label: string };

/** The zones of a native layout have no rows. */
export function isPlan(root: Cursor): boolean {
  const hasSeats = (zone: Cursor): boolean =>
    itemsOf(zone.get("rows")).some((row) => row.get("seats"));
  return root.get("categories") !== undefined || itemsOf(root.get("zones")).some(hasSeats);
}

export function readPlan(root: Cursor, builder: Builder): Layout {
  const { geometry } = builder;
  geometry.source = "import";
  geometry.isPositioned = true;
  const plan = new Plan(root, builder);
  let room = limits.MAX_SHAPES;
  for (const [zoneIndex, zone] of root.need("zones").items().entries()) {
    const deck = truncate(
      label(zone, "name") ?? `Zone ${zoneIndex + 1}`,
      limits.MAX_ROW_NAME_BYTES,
    );
    for (const area of areas(zone, deck)) if (room-- > 0) geometry.addShape(zone, area);
    for (const [index, row] of list(zone, "rows").entries()) {
      const name = truncate(label(row, "row_number") ?? `${index + 1}`, limits.MAX_ROW_NAME_BYTES);
      const prefixes = {
        long: `${deck}-${name}`,
        short: `Z${zoneIndex + 1}-${truncate(name, 16)}`,
      };
      const places = arrange(plan.readSeats(row, prefixes));
      if (places.length === 0) continue;
      builder.addRow(row, { name, deck, places });
      const origin = position(row, position(zone));
      const seats = places.filter((seat) => seat !== null);
      geometry.addRow(
        name,
        seats.map(({ label, x, y }) => ({ label, at: { x: origin.x + x, y: origin.y + y } })),
      );
    }
  }
  const name = label(root, "name") ?? "Seating plan";
  return builder.finish(root, truncate(name, limits.MAX_LAYOUT_NAME_BYTES));
}

/** Gives each seat its zone and a unique name. All keys are in Unicode NFC. */
class Plan {
  readonly #declaresCategories: boolean;
  readonly #idCounts = new Map<string, number>();
  readonly #generated = new Set<string>();
  /** The last suffix tried for each truncated name. */
  readonly #suffixes = new Map<string, number>();

  constructor(
    root: Cursor,
    private readonly builder: Builder,
  ) {
    const zones = root.need("zones").items();
    const seats = zones
      .flatMap((zone) => list(zone, "rows"))
      .flatMap((row) => row.need("seats").items());
    checkRange(root, "seats", seats.length, limits.MAX_SEATS);
    for (const seat of seats) {
      const id = usableId(seat)?.normalize();
      if (id !== undefined) this.#idCounts.set(id, (this.#idCounts.get(id) ?? 0) + 1);
    }
    const used = new Set(seats.map((seat) => label(seat, "category")));
    const categories = list(root, "categories");
    this.#declaresCategories = categories.length > 0;
    for (const category of categories) {
      const name = label(category, "name");
      if (name === undefined || !used.has(name)) continue;
      const zone = builder.numberedOrNewZone(category, name);
      const color = optional(category, "color", asColor);
      if (color !== undefined) builder.geometry.zoneColors.set(zone, color);
    }
  }

  /** `prefixes` are the two ways to begin a generated seat name. */
  readSeats(row: Cursor, prefixes: { long: string; short: string }): Placed[] {
    const seats = row.need("seats").items();
    checkRange(row, "places in the row", seats.length, limits.MAX_PLACES_PER_ROW);
    return seats.map((seat, index) => {
      const zone = this.#zone(seat);
      const at = seat.need("position");
      const [x, y] = [at.need("x").number(), at.need("y").number()];
      let name = usableId(seat);
      if (name === undefined || !this.#isUniqueId(name)) {
        const number = label(seat, "seat_number") ?? index + 1;
        const long = `${prefixes.long}-${number}`;
        name = this.#unusedName(fitsSeatName(long) ? long : `${prefixes.short}-${number}`);
      }
      const shown = displayLabel(seat.get("seat_number"));
      return { seat: name, zone, attributes: 0, rank: 0, unit: 0, x, y, label: shown };
    });
  }

  #zone(seat: Cursor): number {
    const [at, name] = [seat.get("category") ?? seat, label(seat, "category")];
    return name !== undefined && this.#declaresCategories
      ? this.builder.numberedZone(at, name)
      : this.builder.numberedOrNewZone(at, name ?? DEFAULT_ZONE);
  }

  #isUniqueId(name: string): boolean {
    return this.#idCounts.get(name.normalize()) === 1;
  }

  /** Returns `wanted`, followed by `~2`, `~3` and so on if another seat has that name. */
  #unusedName(wanted: string): string {
    let name = truncate(wanted, limits.MAX_SEAT_NAME_BYTES);
    const stem = truncate(wanted, limits.MAX_SEAT_NAME_BYTES - `~${limits.MAX_SEATS}`.length);
    while (this.#isUniqueId(name) || this.#generated.has(name.normalize())) {
      const suffix = (this.#suffixes.get(stem.normalize()) ?? 1) + 1;
      this.#suffixes.set(stem.normalize(), suffix);
      name = `${stem}~${suffix}`;
    }
    this.#generated.add(name.normalize());
    return name;
  }
}

function fitsSeatName(name: string): boolean {
  return Buffer.byteLength(name) <= limits.MAX_SEAT_NAME_BYTES;
}

/** The seat's `seat_guid` if it fits in a seat name. A UUID does so without its hyphens. */
function usableId(seat: Cursor): string | undefined {
  const guid = label(seat, "seat_guid");
  if (guid === undefined) return undefined;
  const id = /^[^-]{8}(?:-[^-]{4}){3}-[^-]{12}$/.test(guid) ? guid.replaceAll("-", "") : guid;
  return fitsSeatName(id) ? id : undefined;
}

function nonNull(object: Cursor, key: string): Cursor | undefined {
  const member = object.get(key);
  return member?.value === null ? undefined : member;
}

/** The trimmed text of a member, unless it is missing or blank. */
function label(object: Cursor, key: string): string | undefined {
  return trim(nonNull(object, key)?.label() ?? "") || undefined;
}

function list(object: Cursor, key: string): Cursor[] {
  return nonNull(object, key)?.items() ?? [];
}
