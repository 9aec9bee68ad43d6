// The selected and the held places as lines with prices.

/** @import { Connection } from "./connection.js" */
/** @import { Choice } from "./index.js" */
/** @import { Model } from "./model.js" */
/** @typedef {{text: string, price: number | undefined}} Line */

/**
 * What Reserve adds to the total. It replaces the open holds, which can change their class.
 * @param {Model} model
 * @param {Connection | undefined} connection
 * @param {Choice} choice
 * @param {boolean} [replace] The seats take the place of the held ones.
 * @returns {Line[]}
 */
export function selectedLines(model, connection, choice = model.choice, replace = false) {
  const [seats, quantities] = [choice.seats, Object.entries(choice.quantities)];
  if (seats.length + quantities.length === 0) return [];
  const quote = connection?.quote(choice, replace);
  /** @type {PriceOf} */
  const priceOf = (zone, isSeat) => quote?.priceOf(zone, isSeat) ?? model.price(zone);
  const lines = linesOf(model, seats, quantities, priceOf);
  const change = (quote?.increase ?? NaN) - (totalOf(lines) ?? NaN);
  return change ? [...lines, { text: model.texts.get("held_repriced"), price: change }] : lines;
}

/** @param {Model} model @param {Connection} connection */
export function heldLines(model, connection) {
  return (connection.session?.holds ?? []).flatMap((hold) =>
    linesOf(model, hold.seats, hold.zone === null ? [] : [[hold.zone, hold.quantity]], (zone) =>
      connection.priceIn(hold, zone),
    ),
  );
}

/** Undefined unless every price is known. @param {Line[]} lines */
export function totalOf(lines) {
  const total = lines.reduce((sum, { price }) => sum + (price ?? NaN), 0);
  return Number.isNaN(total) ? undefined : total;
}

/** @typedef {(zone: string, isSeat: boolean) => number | undefined} PriceOf */

/**
 * @param {Model} model
 * @param {string[]} seats
 * @param {[string, number][]} quantities
 * @param {PriceOf} priceOf
 * @returns {Line[]}
 */
function linesOf(model, seats, quantities, priceOf) {
  return [
    ...seats.map((name) => ({
      text: model.seatText(name),
      price: priceOf(model.zoneOf(name), true),
    })),
    ...quantities.map(([zone, count]) => {
      const price = priceOf(zone, false);
      return { text: model.texts.get("quantity", { count, zone }), price: price && price * count };
    }),
  ];
}
