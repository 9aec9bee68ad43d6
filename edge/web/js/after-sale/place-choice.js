// The seat map inside a dialog.

import { hasCode, request } from "../api/http.js";
import { queuePlace } from "../api/queue.js";
import { Availability } from "../show/availability.js";
import { namesChanged } from "../show/names.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection } from "../show/selection.js";
import { generalSale } from "../show/source.js";
import { wheelchairOption } from "../show/wheelchair.js";
import { h, setText } from "../ui/dom.js";
import { BUYER } from "./agent.js";

/** @typedef {Awaited<ReturnType<typeof placeChoice>>} PlaceChoice */

/**
 * @param {import("./agent.js").Subject} subject
 * @param {{show_id: string, from_stop: number, to_stop: number}} ride
 * @param {number} most With more seats than this, the earliest choice is dropped.
 * @param {string} title
 */
export async function placeChoice(
  { agent, booking, options },
  { show_id, from_stop, to_stop },
  most,
  title,
) {
  const show = (await request("GET", `/shows/${show_id}`)).data;
  // The indexes were read before the show.
  const [origin, destination] = [from_stop, to_stop].map((index) => show.stops[index]?.name);
  if (origin !== booking.origin || destination !== booking.destination) throw namesChanged();
  const availability = await Availability.load(
    show,
    { from_stop, to_stop },
    generalSale(Boolean(options.wheelchair)),
  );
  const mustQueue = agent === BUYER && show.waiting_room_active;
  const pass = mustQueue ? (await queuePlace(show_id))?.queue_token : null;
  const selection = new Selection(availability, [], "replacement");
  selection.clear();
  const status = h("p", { role: "status" });
  selection.subscribe(() => {
    if (selection.size > most) return selection.chooseSeats(selection.choice.seats.slice(1));
    const { seats } = selection.choice;
    const chosen = seats.length > 0 ? `Chosen: ${availability.seatList(seats)}.` : "";
    setText(status, `${selection.notice} ${chosen}`.trim());
  });
  const href = `#/queue/${show_id}?next=/bookings/${booking.id}`;
  const queue = h("a", { href }, "Join the waiting room");
  return {
    selection,
    headers: pass ? { "Queue-Token": pass } : undefined,
    element: h(
      "div",
      "stack place-choice",
      mustQueue &&
        !pass &&
        h("p", "notice warning", queue, " first, and come back here when it is your turn."),
      wheelchairOption(availability, (needed) => availability.setSource(generalSale(needed))),
      availability.map.seats.length > 0 &&
        seatPicker(selection, h("span"), { title, singleSeats: true }),
      status,
    ),
    /**
     * Shows the seats that were taken meanwhile, and throws the refusal.
     * @param {unknown} error
     * @returns {Promise<never>}
     */
    async refuse(error) {
      if (hasCode(error, "SEAT_TAKEN")) await availability.setLegs(availability.legs);
      throw error;
    },
  };
}
