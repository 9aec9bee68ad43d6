// Reads the JSON format of `docs/booking/layouts.md`.

import type { Layout } from "../model/definition.js";
import { ATTRIBUTE_NAMES, attributeBit } from "./attributes.js";
import type { Builder } from "./builder.js";
import type { Cursor } from "./cursor.js";
import * as keys from "./geometry-keys.js";
import { defaultLabel } from "./geometry.js";
import { MAX_CAPACITY } from "./limits.js";
import { readRows } from "./rows.js";
import { defaultScope, narrow, SCOPE_KEYS, type Scope } from "./scope.js";

/** The synonymous keys for the list of decks, each with its noun for default labels. */
const DECKS: Record<string, string> = { decks: "Deck", coaches: "Coach", sections: "Section" };
const CONTENT_KEYS = ["rows", ...Object.keys(DECKS)];
const LAYOUT_KEYS = [
  ...["format", "name", "zones", "first_number", "marks", "ranks", "focal_point", "units"],
  ...CONTENT_KEYS,
  ...SCOPE_KEYS,
  ...["seat_size", "shapes"],
];
const ZONE_KEYS = ["name", "comment", "capacity", "seats", "color"];
const DECK_KEYS = [
  ...["name", "names", "first_number", "rows", "label", "at", "rotate", "outline"],
  ...SCOPE_KEYS,
];

export function readNative(root: Cursor, builder: Builder): Layout {
  root.only(LAYOUT_KEYS).get("format")?.integer("format version", 1, 1);
  const name = root.need("name");
  builder.geometry.seatSize = keys.optional(root, "seat_size", keys.length);
  for (const zone of root.need("zones").items()) readZone(zone, builder);
  const scope = narrow(defaultScope(builder), root, builder);
  const key = root.oneOf(...CONTENT_KEYS);
  if (key === "rows") {
    readRows(root.need(key), [{ name: "", label: "" }], scope, builder);
  } else if (key !== undefined) {
    for (const deck of root.need(key).items()) readDeck(deck, DECKS[key]!, scope, builder);
  }
  for (const shape of root.get("shapes")?.items() ?? []) {
    builder.geometry.addShape(shape, keys.shape(shape, builder));
  }
  readMarks(root, builder);
  return builder.finish(name, name.text());
}

function readZone(zone: Cursor, builder: Builder): void {
  const name = zone.only(ZONE_KEYS).need("name");
  zone.oneOf("capacity", "seats");
  const capacity = zone.get("capacity")?.integer("capacity", 1, MAX_CAPACITY);
  const index = builder.declareZone(name, name.text(), capacity);
  builder.geometry.noteKeys(zone);
  const color = zone.get("color");
  if (color) builder.geometry.zoneColors.set(index, keys.color(color));
  const seats = zone.get("seats");
  if (seats) builder.mark(seats, seats.labels(), (seat) => (seat.zone = index));
}

function readDeck(deck: Cursor, noun: string, scope: Scope, builder: Builder): void {
  const named = deck.only(DECK_KEYS).need("name", "names");
  const names = deck.get("names") ? named.labels() : [named.label()];
  deck.oneOf("at", "names");
  deck.oneOf("label", "names");
  const label = keys.optional(deck, "label", keys.label);
  const placed = {
    at: keys.optional(deck, "at", keys.point),
    rotate: keys.optional(deck, "rotate", keys.angle),
    outline: keys.optional(deck, "outline", keys.polygon),
  };
  const decks = names.map((name) => ({
    ...placed,
    name,
    label: label ?? defaultLabel(noun, name),
  }));
  readRows(deck.need("rows"), decks, narrow(scope, deck, builder), builder);
}

/** Reads the top-level settings that refer to seats by name. */
function readMarks(root: Cursor, builder: Builder): void {
  for (const [name, seats] of root.get("marks")?.only(ATTRIBUTE_NAMES).members() ?? []) {
    builder.mark(seats, seats.labels(), (seat) => (seat.attributes |= attributeBit(name)));
  }
  for (const [rank, seats] of root.get("ranks")?.members() ?? []) {
    builder.markRank(seats, seats.labels(), rank);
  }
  const focus = root.get("focal_point");
  if (focus) builder.markFocalPoint(focus, focus.isList ? focus.labels() : [focus.label()]);
  for (const [index, unit] of root.get("units")?.items().entries() ?? []) {
    builder.markUnit(unit, unit.labels(), index + 1);
  }
}
