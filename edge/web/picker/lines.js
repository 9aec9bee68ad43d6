// The selected and the held places as lines with prices.

/** @import { Connection } from "./connection.js" */
/** @import { Model } from "./model.js" */
/** @typedef {{text: string, price: number | undefined}} Line */

/** @param {Model} model */
export function selectedLines(model) {
  const { seats, quantities } = model.choice;
  return linesOf(model, seats, Object.entries(quantities), (zone) => model.price(zone));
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

/**
 * @param {Model} model
 * @param {string[]} seats
 * @param {[string, number][]} quantities
 * @param {(zone: string) => number | undefined} priceIn
 * @returns {Line[]}
 */
function linesOf(model, seats, quantities, priceIn) {
  return [
    ...seats.map((name) => ({
      text: model.seatText(name),
      price: priceIn(model.plan?.seat(name)?.zone.name ?? ""),
    })),
    ...quantities.map(([zone, count]) => {
      const price = priceIn(zone);
      return { text: model.texts.get("quantity", { count, zone }), price: price && price * count };
    }),
  ];
}
