// The tickets that a dialog acts on.

import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { h } from "../ui/dom.js";
import { FormError, sentence } from "../ui/errors.js";
import { joined, money } from "../ui/format.js";
import { seatTitle } from "../ui/seats.js";

/** @import { Subject, TicketOptions } from "./agent.js" */

/** @param {TicketOptions} options */
export function ticketName({ ticket, holder }) {
  return joined(seatTitle(ticket) || `${ticket.zone}, ticket ${ticket.id.split(".")[1]}`, holder);
}

/**
 * Throws the reason if no ticket can be chosen.
 * @param {Subject} subject
 * @param {"return_refusal" | "exchange_refusal"} refusal
 */
export function ticketChoice({ booking, options: { tickets, may_override } }, refusal) {
  if (tickets.every((it) => it[refusal] && !may_override)) {
    throw new Error(sentence(tickets[0]?.[refusal] ?? "the booking has no valid ticket"));
  }
  const override = h("input", { type: "checkbox" });
  const boxes = tickets.map((it) =>
    h("input", {
      type: "checkbox",
      checked: tickets.length === 1,
      disabled: Boolean(it[refusal]) && !may_override,
    }),
  );
  const rows = tickets.map((it, index) => {
    const { passenger, price } = it.ticket;
    const details = joined(
      PASSENGER_LABELS[passenger],
      money(price, booking.currency),
      it[refusal],
    );
    return h(
      "label",
      "checkbox",
      boxes[index],
      h("span", {}, ticketName(it), h("small", {}, details)),
    );
  });
  const chosen = () => tickets.filter((_, index) => boxes[index].checked);
  return {
    element: h(
      "div",
      "stack",
      h(
        "fieldset",
        { class: "ticket-choice", "data-field": "tickets" },
        h("legend", {}, "Tickets"),
        ...rows,
      ),
      may_override && h("label", "checkbox", override, "Override the policy: no fee, no deadline"),
    ),
    chosen,
    overrides: () => override.checked,
    body() {
      if (chosen().length === 0) {
        throw new FormError("Choose at least one ticket.", { field: "tickets" });
      }
      return {
        tickets: chosen().map(({ ticket }) => ticket.id),
        override_policy: override.checked,
      };
    },
  };
}
