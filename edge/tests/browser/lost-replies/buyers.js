// The buyer's forms.

import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";

import { PASSWORD } from "../shop.js";
import { exchangeable, openExchange } from "./orders.js";

const ONE_SEAT = "name: Taxi\nzone: Standard\n1A";

const chooseSeat = (name) => (user) => user.seat(name).click();

function reserving(seller, page, steps) {
  const effects = async () => (await seller.asBuyer("/bookings/pending?per_page=100")).length;
  return { session: seller.buyer, page, steps, effects };
}

/** A form on the booking's page. `read` takes its effects from the order. */
function onBooking(seller, { id }, steps, read, order = id) {
  const effects = async () => read(await seller.asBuyer(`/orders/${order}`));
  return { session: seller.buyer, page: `/bookings/${id}`, steps, effects };
}

const statuses = ({ bookings }) => bookings.map(({ status }) => status);
const refunds = (order) => order.refunds.map(({ amount }) => amount);

async function startedPayment(seller) {
  const booking = await seller.reservation();
  await seller.asBuyer("/payments", { booking_id: booking.id });
  return booking;
}

async function soldOutTrip(seller) {
  const trip = await seller.trip({ hours: 25, layout: ONE_SEAT });
  await seller.shop.hold(trip, { seats: ["1A"] });
  return trip;
}

async function waitlistEntry(seller) {
  const { id: show_id } = await soldOutTrip(seller);
  return seller.asBuyer("/waitlist", { show_id, passengers: ["adult"] });
}

/** A paused sale admits nobody, so the buyer's position stays. */
async function waitingRoom(seller) {
  const { id } = await seller.trip();
  await seller.put(`/catalog/trips/${id}`, { waiting_room: true });
  await seller.put(`/operator/seat-maps/${id}/sale`, { paused: true });
  const headers = { Authorization: `Bearer ${seller.buyer.access_token}` };
  // It is absent unless the buyer is in the queue.
  const effects = async () => {
    const status = await fetch(`${seller.shop.url}/api/v1/queue/status?show_id=${id}`, { headers });
    return (await status.json()).data?.ticket;
  };
  return { id, session: seller.buyer, page: `/queue/${id}`, effects };
}

/** A new account, and a count of the links that were sent to `address` or else to its own. */
async function account({ shop }, address) {
  const session = await shop.register();
  const directory = join(shop.dir, "mail");
  const effects = async () => {
    const names = (await readdir(directory).catch(() => [])).filter((it) => it.endsWith(".eml"));
    const mails = await Promise.all(names.map((name) => readFile(join(directory, name), "utf8")));
    return mails.filter((mail) => mail.includes(address ?? session.user.email)).length;
  };
  return { session, effects };
}

export const BUYER_ROWS = [
  {
    route: "POST /bookings/reserve",
    arrange: async (seller) =>
      reserving(seller, `/shows/${(await seller.trip()).id}`, [/^Add a ticket/]),
    submit: "Reserve",
  },
  {
    route: "POST /journeys",
    async arrange(seller) {
      const trips = [await seller.trip(), await seller.trip({ hours: 5 })];
      const query = new URLSearchParams(trips.map(({ id }) => ["trip", `${id}:0:2`]));
      return reserving(seller, `/journey?${query}`, []);
    },
    submit: "Reserve",
  },
  {
    route: "POST /season-tickets/{id}/reserve",
    arrange: async (seller) =>
      reserving(seller, `/seasons/${(await seller.season()).id}`, [/^Add a ticket/]),
    submit: "Reserve",
  },
  {
    route: "POST /bookings/{id}/changes",
    async arrange(seller) {
      const booking = await seller.reservation();
      const form = onBooking(seller, booking, [chooseSeat("1B")], (it) => it.bookings[0].version);
      return { ...form, page: `/shows/${booking.show_id}` };
    },
    submit: "Update reservation",
  },
  {
    route: "POST /bookings/{id}/cancel",
    arrange: async (seller) =>
      onBooking(seller, await seller.reservation(), ["Cancel reservation"], statuses),
    submit: "Yes, cancel reservation",
  },
  {
    route: "POST /payments",
    arrange: async (seller) =>
      onBooking(seller, await seller.reservation(), [], (order) => order.payments.length),
    submit: "Continue to payment",
  },
  {
    route: "POST /payments/{id}/sandbox",
    arrange: async (seller) =>
      onBooking(seller, await startedPayment(seller), [], (order) => order.tickets.length),
    submit: /^Pay /,
  },
  {
    route: "POST /bookings/{id}/confirm",
    arrange: async (seller) =>
      onBooking(seller, await startedPayment(seller), [], (order) => order.tickets.length),
    submit: /^Pay /,
  },
  {
    route: "PUT /bookings/{id}/names",
    async arrange(seller) {
      const booking = await seller.paidBooking();
      const form = onBooking(seller, booking, ["Names on the tickets", { "Seat 1A": "Ann" }]);
      return { ...form, effects: () => seller.asBuyer(`/bookings/${booking.id}/names`) };
    },
    submit: "Save names",
  },
  {
    route: "POST /bookings/{id}/returns",
    arrange: async (seller) =>
      onBooking(seller, await seller.paidBooking(), ["Return tickets"], refunds),
    submit: "Return and refund",
    money: true,
  },
  {
    route: "POST /journeys/{id}/cancel",
    arrange: async (seller) =>
      onBooking(seller, await seller.paidBooking(), ["Cancel and refund"], refunds),
    submit: "Yes, cancel and refund",
  },
  {
    route: "POST /bookings/{id}/seat-changes",
    async arrange(seller) {
      const steps = ["Change seat", chooseSeat("2A")];
      return onBooking(seller, await seller.paidBooking(), steps, (it) => it.bookings[0].seats);
    },
    submit: "Move to this seat",
  },
  {
    route: "POST /bookings/{id}/exchanges",
    async arrange(seller) {
      const { booking, later } = await exchangeable(seller);
      const steps = ["Exchange tickets", { "New departure": later.id }, chooseSeat("2A")];
      return onBooking(seller, booking, steps, statuses);
    },
    submit: "Review exchange",
  },
  {
    route: "POST /exchanges/{id}/cancel",
    async arrange(seller) {
      const { booking, exchange } = await openExchange(seller);
      return onBooking(seller, exchange, [], statuses, booking.id);
    },
    submit: "Keep the old tickets",
  },
  {
    route: "POST /waitlist",
    arrange: async (seller) => ({
      session: seller.buyer,
      page: `/shows/${(await soldOutTrip(seller)).id}/waitlist`,
      effects: async () => (await seller.asBuyer("/waitlist")).length,
    }),
    submit: "Join the waitlist",
  },
  {
    route: "POST /waitlist/{id}/leave",
    async arrange(seller) {
      const page = `/waitlist/${(await waitlistEntry(seller)).id}`;
      const effects = async () => (await seller.asBuyer(page)).status;
      return { session: seller.buyer, page, steps: ["Leave the waitlist"], effects };
    },
    submit: "Yes, leave the waitlist",
  },
  {
    route: "POST /operator/waitlist-entries/{id}/remove",
    arrange: async (seller) => ({
      page: `/console/waitlist/${(await waitlistEntry(seller)).show_id}`,
      steps: ["Remove"],
    }),
    submit: "Yes, remove",
  },
  { route: "POST /queue/join", arrange: waitingRoom, submit: "Join the queue", keyless: true },
  {
    route: "POST /queue/leave",
    async arrange(seller) {
      const room = await waitingRoom(seller);
      await seller.asBuyer("/queue/join", { show_id: room.id, quantity: 1 });
      return { ...room, steps: ["Leave the queue"] };
    },
    submit: "Yes, leave the queue",
  },
  {
    route: "PUT /auth/me",
    arrange: (seller) => ({
      session: seller.buyer,
      page: "/profile",
      steps: [{ "Full name": "Ann Other" }],
      effects: async () => (await seller.asBuyer("/auth/me")).full_name,
    }),
    submit: "Save changes",
  },
  {
    route: "POST /auth/me/verification",
    arrange: async (seller) => ({ ...(await account(seller)), page: "/profile" }),
    submit: "E-mail me a link",
    replayed: true,
  },
  {
    route: "POST /auth/me/email",
    arrange: async (seller) => ({
      ...(await account(seller, "new@example.org")),
      page: "/profile/email",
      steps: [{ "New e-mail address": "new@example.org", "Your password": PASSWORD }],
    }),
    submit: "Change address",
    replayed: true,
  },
  {
    route: "POST /auth/me/verification/confirm",
    async arrange({ shop }) {
      const session = await shop.register();
      const api = (path, body) => shop.api(path, body, session.access_token);
      await api("/auth/me/verification", {});
      const { link } = await shop.mail(session.user.email, /Confirm your/);
      const effects = async () => (await api("/auth/me")).email_verified;
      return { session, page: link.split("#")[1], effects };
    },
    submit: "Confirm",
  },
];
