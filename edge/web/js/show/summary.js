// The selected tickets, their total, and the button that reserves them.

import { ApiError, hasCode } from "../api/http.js";
import { queueLink } from "../api/queue.js";
import { currentUser } from "../api/session.js";
import { noteOrder } from "../checkout/own-order.js";
import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { rememberQuote } from "../checkout/quoted.js";
import { signInLink } from "../router.js";
import { fill, h, setText } from "../ui/dom.js";
import { button, form, submitButton } from "../ui/form.js";
import { count, joined, money } from "../ui/format.js";
import { seatTitle } from "../ui/seats.js";

/** @import { Selection } from "./selection.js" */

/**
 * @param {Selection} selection
 * @param {string | null} pass
 * @param {AbortSignal} signal
 */
export function selectionSummary(selection, pass, signal) {
  const { availability } = selection;
  const { show } = availability;
  // Giving up places and kept wheelchair places need no pass, so the server decides for those.
  const isReserved = selection.own.seats.length + selection.own.quantity > 0;
  const mustQueue = () =>
    show.waiting_room_active && !pass && !isReserved && !availability.source.wheelchair;
  const notice = h("p", { class: "notice warning", role: "status" });
  const [items, size, total] = [h("ul", "line-items"), h("span"), h("strong")];
  const submit = submitButton("");
  const totalLine = h("p", { class: "spread total", role: "status" }, size, total);
  const alternative = h("div", { class: "stack", hidden: true });
  const action = form(proceed, alternative, h("div", "stack summary-action", totalLine, submit));
  action.addEventListener("reset", () => (alternative.hidden = true));
  let { choice } = selection;

  async function proceed() {
    const queue = queueLink(show.id, selection.size);
    if (mustQueue()) return location.assign(queue);
    if (!currentUser()) return location.assign(signInLink());
    const quoted = selection.total;
    const next = await selection.reserve(pass).then(
      ({ id, version }) => {
        rememberQuote(id, quoted, version);
        noteOrder(id, signal);
        return `#/bookings/${id}`;
      },
      (error) => {
        if (hasCode(error, "QUEUE_REQUIRED")) return queue;
        if (hasCode(error, "ACCOUNT_REQUIRED")) return signInLink();
        if (error instanceof ApiError && error.code === "SELECTION_RULE") offer(error);
        throw error;
      },
    );
    if (!signal.aborted) location.assign(next);
  }

  /** @param {ApiError} refusal */
  function offer({ details: { alternatives: seats = [] } }) {
    const choose = () => {
      selection.chooseSeats(seats);
      submit.focus();
    };
    fill(alternative, button(`Choose ${availability.seatList(seats)} instead`, choose));
    alternative.hidden = seats.length === 0;
  }

  selection.subscribe(() => {
    // A refusal is shown until the buyer chooses again.
    if (choice !== selection.choice && !selection.notice) action.reset();
    choice = selection.choice;
    setText(notice, selection.notice || selection.status);
    setText(submit, mustQueue() ? "Join the waiting room" : selection.action);
    setText(size, count(selection.size, "ticket"));
    setText(total, selection.lacksPrice ? "" : money(selection.total, show.currency));
    fill(items, ...lineItems(selection));
    submit.disabled = selection.lacksPrice || (!mustQueue() && selection.size === 0);
  });
  return h(
    "section",
    { class: "card stack summary", "aria-label": "Your selection" },
    h("h2", {}, "Your selection"),
    notice,
    items,
    action,
  );
}

/** @param {Selection} selection @param {string} [party] What the page calls the passengers. */
export function lineItems({ availability, choice, tickets, total, lacksPrice }, party = "You") {
  /** @param {string} label @param {number} price */
  const item = (label, price) =>
    h(
      "li",
      "spread",
      h("span", {}, label),
      !lacksPrice && h("span", {}, money(price, availability.show.currency)),
    );
  const { zone, quantity } = choice;
  if (tickets.length === 0) return [h("li", "muted", "Nothing selected yet.")];
  const split = `${party} change seats on the way, because too few are free for the whole ride.`;
  const note = choice.split ? [h("li", "notice info", split)] : [];
  if (quantity) return [item(`${quantity} × ${zone}`, total), ...note];
  return tickets.map(({ seat, zone, passenger, price }) =>
    item(
      joined(
        seatTitle(availability.place(seat ?? "")),
        zone,
        passenger !== "adult" && PASSENGER_LABELS[passenger],
      ),
      price,
    ),
  );
}
