// The selected and the held places as lines with prices.

/** @import { Connection } from "./connection.js" */
/** @import { Choice, Place } from "./index.js" */
/** @import { Model } from "./model.js" */
/** @import { Session } from "./session.js" */
/**
 * @typedef {object} Line
 * @property {string} key
 * @property {string} text
 * @property {number | undefined} price
 * @property {string | undefined} type
 * @property {{name: string, label: string | null, price: number | undefined}[]} types
 */
/**
 * @typedef {object} Wanted
 * @property {"seat" | "best" | "standing"} kind
 * @property {string} name Of the seat or the zone.
 * @property {string} zone
 * @property {number} count
 */

/**
 * A standing place has a line of its own if its ticket type can be chosen.
 * @param {Model} model
 * @param {Connection | undefined} connection
 * @param {Choice} choice
 * @returns {(Line & Wanted)[]}
 */
export function selectedLines(model, connection, choice = model.choice) {
  const { session, seating } = connection ?? {};
  const holds = holdsFor(model, choice);
  const zones = holds.map((hold) => hold.flatMap(({ zone, count }) => Array(count).fill(zone)));
  const classes = seating ? session?.fareClasses(seating, zones) : undefined;
  const legs = seating ? seating.to - seating.from : 1;
  return holds.flatMap((hold, index) =>
    hold.flatMap(({ kind, name, zone, count: all }) => {
      const offered = session?.ticketTypes(zone) ?? [];
      const count = kind === "standing" && offered.length > 1 ? 1 : all;
      /** @param {string} [type] */
      const priceOf = (type) =>
        session?.price(zone, classes?.[index] ?? null, legs, type) ?? model.price(zone);
      const types = offered.map((it) => ({ ...it, price: priceOf(it.name) }));
      const text =
        kind === "seat" ? model.seatText(name) : model.texts.get("quantity", { count, zone });
      return Array.from({ length: all / count }, (_, nth) => {
        const key = `${kind} ${nth} ${name}`;
        const type = (types.find((it) => it.name === model.ticketTypes.get(key)) ?? types[0])?.name;
        const price = priceOf(type);
        return { key, kind, name, zone, count, text, type, types, price: price && price * count };
      });
    }),
  );
}

/**
 * The holds that the edge makes for a choice, in its order.
 * @param {Model} model
 * @param {Choice} choice
 * @returns {Wanted[][]}
 */
function holdsFor(model, { seats, quantities }) {
  /** @type {Wanted[]} */
  const named = seats.map((name) => ({ kind: "seat", name, zone: model.zoneOf(name), count: 1 }));
  /** @type {Wanted[]} */
  const counted = Object.entries(quantities).map(([zone, count]) => {
    const hasSeats = model.plan?.zones.some((it) => it.name === zone && it.capacity === null);
    return { kind: hasSeats ? "best" : "standing", name: zone, zone, count };
  });
  const ordered = counted
    .filter(({ count }) => Number.isInteger(count) && count > 0)
    .sort((a, b) => Number(a.kind !== "best") - Number(b.kind !== "best"));
  return [named, ...ordered.map((it) => [it])];
}

/**
 * Equal standing places share a line, unless their ticket type can be chosen.
 * @param {Model} model
 * @param {Session} session
 * @returns {(Line & {place: Place})[]} `place` is the line's last.
 */
export function heldLines(model, session) {
  /** @type {Map<string, Place[]>} */
  const groups = new Map();
  for (const place of model.places) {
    const { id, seat, zone, price, state } = place;
    const single = seat !== null || place.displaced || session.ticketTypes(zone).length > 1;
    const key = single ? id : `${state} ${price} ${zone}`;
    groups.set(key, [...(groups.get(key) ?? []), place]);
  }
  return [...groups].map(([key, places]) => {
    const [count, place] = [places.length, places[places.length - 1]];
    const { zone, fare_class, from_stop, to_stop } = place;
    const isOutdated = session.outdated?.places.includes(place.id);
    const price = isOutdated ? undefined : (place.price ?? model.price(zone));
    const types = session.ticketTypes(zone).map((type) => ({
      ...type,
      price: session.price(zone, fare_class, to_stop - from_stop, type.name),
    }));
    const isNamed = place.seat || place.displaced;
    const text = isNamed ? model.placeText(place) : model.texts.get("quantity", { count, zone });
    return {
      key,
      place,
      text,
      types,
      type: place.ticket_type ?? undefined,
      price: price && price * count,
    };
  });
}

/** Undefined unless every price is known. @param {{price: number | undefined}[]} lines */
export function totalOf(lines) {
  const total = lines.reduce((sum, { price }) => sum + (price ?? NaN), 0);
  return Number.isNaN(total) ? undefined : total;
}
