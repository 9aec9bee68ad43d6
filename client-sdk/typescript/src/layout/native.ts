// Reads the JSON format of `docs/layout-format.md`.

import type { Layout } from "../model/definition.js";
import { ATTRIBUTE_NAMES, attributeBit } from "./attributes.js";
import type { Builder } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { MAX_CAPACITY } from "./limits.js";
import { readRows } from "./rows.js";
import { defaultScope, narrow, SCOPE_KEYS, type Scope } from "./scope.js";

/** A layout has rows, or decks under one of three synonyms. */
const CONTENT_KEYS = ["rows", "decks", "coaches", "sections"];
const LAYOUT_KEYS = [
  ...["format", "name", "zones", "first_number", "marks", "ranks", "focal_point", "units"],
  ...CONTENT_KEYS,
  ...SCOPE_KEYS,
];
const ZONE_KEYS = ["name", "comment", "capacity", "seats"];
const DECK_KEYS = ["name", "names", "first_number", "rows", ...SCOPE_KEYS];

export function readNative(root: Cursor, builder: Builder): Layout {
  root.only(LAYOUT_KEYS).get("format")?.integer("format version", 1, 1);
  const name = root.need("name");
  for (const zone of root.need("zones").items()) readZone(zone, builder);
  const scope = narrow(defaultScope(builder), root, builder);
  const key = root.oneOf(...CONTENT_KEYS);
  if (key === "rows") {
    readRows(root.need(key), [""], scope, builder);
  } else if (key !== undefined) {
    for (const deck of root.need(key).items()) readDeck(deck, scope, builder);
  }
  readMarks(root, builder);
  return builder.finish(name, name.text());
}

function readZone(zone: Cursor, builder: Builder): void {
  const name = zone.only(ZONE_KEYS).need("name");
  zone.oneOf("capacity", "seats");
  const capacity = zone.get("capacity")?.integer("capacity", 1, MAX_CAPACITY);
  const index = builder.declareZone(name, name.text(), capacity);
  const seats = zone.get("seats");
  if (seats) builder.mark(seats, seats.labels(), (seat) => (seat.zone = index));
}

function readDeck(deck: Cursor, scope: Scope, builder: Builder): void {
  const named = deck.only(DECK_KEYS).need("name", "names");
  const names = deck.get("names") ? named.labels() : [named.label()];
  readRows(deck.need("rows"), names, narrow(scope, deck, builder), builder);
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
