// The forms with which staff sell, change, refund and admit tickets.

import { eventually } from "../shop.js";

/** A paid booking, and a later trip that costs more. */
export async function exchangeable(seller) {
  const trip = await seller.trip();
  const dearer = { hours: 3, route_id: trip.route_id, prices: [{ amount: 2500 }] };
  return { later: await seller.trip(dearer), booking: await seller.paidBooking(trip) };
}

/** Returns the unpaid booking that is to replace a paid one. */
export async function openExchange(seller) {
  const { booking, later } = await exchangeable(seller);
  const { tickets } = await seller.asBuyer(`/bookings/${booking.id}/options`);
  const body = { tickets: [tickets[0].ticket.id], show_id: later.id, seats: ["1A"] };
  return { booking, exchange: await seller.asBuyer(`/bookings/${booking.id}/exchanges`, body) };
}

function onOrder(steps) {
  return async (seller) => ({ page: `/console/orders/${(await seller.paidBooking()).id}`, steps });
}

async function onExchange(seller) {
  return { page: `/console/orders/${(await openExchange(seller)).booking.id}` };
}

async function onCounter(seller) {
  const { id } = await seller.trip();
  const chooseSeat = ({ page }) => page.locator('[data-seat="1A"]').click();
  return {
    page: `/console/counter/${id}`,
    steps: [chooseSeat, { "Customer name": "Ann" }],
    effects: async () => (await seller.api(`/operator/orders?show_id=${id}`)).length,
  };
}

/** A booking with its ticket's code and id, and a reader of its check-in. */
async function ticketToAdmit(seller) {
  const { id, show_id } = await seller.paidBooking();
  const [{ code }] = (await seller.asBuyer(`/bookings/${id}/tickets`)).tickets;
  const effects = async () =>
    (await seller.api(`/operator/boarding/${show_id}`)).passengers[0].checked_in_at;
  return { id, show_id, code, effects };
}

/** An order that a risk rule has held for a review. */
async function onReview(seller, steps) {
  const rules = [{ name: "Odd price", when: "amount == 777", decision: "review" }];
  await seller.put("/operator/fraud", { rules });
  await seller.paidBooking(await seller.trip({ prices: [{ amount: 777 }] }));
  return { page: "/console/fraud", steps };
}

export const ORDER_ROWS = [
  {
    route: "POST /operator/counter/sales",
    arrange: onCounter,
    // A reload shows the sale in place of this button. forms.test.js tests that.
    submit: "Sell for cash",
    money: true,
  },
  {
    route: "POST /operator/counter/payouts",
    async arrange(seller) {
      const places = { show_id: (await seller.trip()).id, seats: ["1A"] };
      const { booking } = await seller.api("/operator/counter/sales", { places, method: "cash" });
      const { tickets } = await seller.api(`/operator/orders/${booking.id}`);
      await seller.api(`/operator/bookings/${booking.id}/returns`, { tickets: [tickets[0].id] });
      return { page: `/console/orders/${booking.id}`, steps: [/^Pay back/] };
    },
    submit: "Record as paid back",
  },
  {
    route: "POST /operator/bookings/{id}/refunds",
    async arrange(seller) {
      const { id } = await seller.paidBooking();
      return {
        page: `/console/orders/${id}`,
        steps: ["Refund an amount", { "Amount (EUR)": "5" }],
        effects: async () => (await seller.api(`/operator/orders/${id}`)).refunds.length,
      };
    },
    submit: "Send refund",
    money: true,
    reload: true,
  },
  {
    route: "POST /operator/bookings/{id}/returns",
    arrange: onOrder(["Return tickets"]),
    submit: "Return and refund",
    money: true,
  },
  {
    route: "POST /operator/bookings/{id}/seat-changes",
    arrange: onOrder(["Change seat", (user) => user.seat("2A").click()]),
    submit: "Move to this seat",
  },
  {
    route: "POST /operator/bookings/{id}/exchanges",
    async arrange(seller) {
      const { booking, later } = await exchangeable(seller);
      return {
        page: `/console/orders/${booking.id}`,
        steps: ["Exchange tickets", { "New departure": later.id }, (it) => it.seat("2A").click()],
        effects: async () => (await seller.api(`/operator/orders/${booking.id}`)).bookings.length,
      };
    },
    submit: "Review exchange",
  },
  { route: "POST /operator/exchanges/{id}/complete", arrange: onExchange, submit: /in cash$/ },
  {
    route: "POST /operator/exchanges/{id}/cancel",
    arrange: onExchange,
    submit: "Keep the old tickets",
  },
  {
    route: "POST /operator/orders/{id}/correct",
    arrange: onOrder([/^Correct name/, { "Name on the ticket": "Ann" }]),
    submit: "Save",
  },
  {
    route: "POST /operator/orders/{id}/reissue",
    arrange: onOrder([/^Replace code/]),
    submit: "Replace",
  },
  { route: "POST /operator/orders/{id}/reprint", arrange: onOrder([]), submit: "Reprint tickets" },
  {
    route: "POST /operator/orders/{id}/resend",
    arrange: onOrder(["Resend tickets"]),
    submit: "Send",
  },
  {
    route: "POST /operator/check-ins",
    async arrange(seller) {
      const { code, effects } = await ticketToAdmit(seller);
      return { page: "/console/check-in", steps: [{ "Ticket code": code }], effects };
    },
    submit: "Check in",
    reload: true,
  },
  {
    route: "POST /operator/check-ins/{id}",
    async arrange(seller) {
      const { show_id, effects } = await ticketToAdmit(seller);
      return { page: `/console/passengers/${show_id}`, effects };
    },
    submit: /^Check in /,
  },
  {
    route: "DELETE /operator/check-ins/{id}",
    async arrange(seller) {
      const { id, code } = await ticketToAdmit(seller);
      await seller.api("/operator/check-ins", { code });
      return { page: `/console/orders/${id}`, steps: [/^Undo check-in/] };
    },
    submit: "Yes, undo check-in",
    keyless: true,
  },
  {
    route: "POST /operator/reviews/{id}/approve",
    arrange: (seller) => onReview(seller, []),
    submit: "Approve",
  },
  {
    route: "POST /operator/reviews/{id}/reject",
    arrange: (seller) => onReview(seller, ["Reject and refund"]),
    submit: "Yes, reject and refund",
  },
  {
    route: "POST /operator/payment-issues/{id}/resolve",
    async arrange(seller) {
      const trip = await seller.trip();
      const { id } = await seller.paidBooking(trip);
      const hold = `/trips/${encodeURIComponent(trip.trip_id)}/holds/${id}`;
      await seller.shop.api(`${hold}/transfer`, { buyer_id: "ann" });
      const issues = () => seller.api("/operator/payment-issues");
      await eventually("the issue", async () => (await issues()).length > 0);
      return { page: "/console/payments", steps: ["Send refund"] };
    },
    submit: "Confirm",
    money: true,
  },
];
