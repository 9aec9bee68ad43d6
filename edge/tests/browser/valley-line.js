// A bus company with staff and one route, which the tests of a trip's page share.

import { Seller } from "./seller.js";

export const TWO_ZONES = "name: Coach\nzone: First\nF1 F2\nzone: Standard\n1A 1B";
export const TWO_PRICES = [
  { zone: "First", amount: 3500 },
  { zone: "Standard", amount: 2000 },
];

async function createCompany(shop) {
  const seller = await Seller.create(shop, "valley");
  const sessions = { owner: seller.owner };
  for (const role of ["dispatcher", "conductor"]) {
    const session = await shop.register();
    await seller.api("/orgs/invites", { email: session.user.email, role });
    const [, token] = (await shop.mail(session.user.email, /Seller/)).link.split("token=");
    await shop.api("/orgs/invites/accept", { token }, session.access_token);
    sessions[role] = session;
  }
  const names = ["Ash", "Birch", "Cedar", "Dale"];
  const stops = names.map((name, index) => ({ name, minutes: 30 * index }));
  const route = await seller.api("/operator/routes", { name: "Valley line", stops });
  return { seller, sessions, route };
}

/** The company is created when a test first needs it. */
export function valleyLine(shop, visit) {
  let created;
  const company = () => (created ??= createCompany(shop));

  /** A new trip from Ash to Dale. */
  async function newTrip(t, options) {
    const { seller, sessions, route } = await company();
    const trip = await seller.trip({ route_id: route.id, ...options });
    const path = `/catalog/trips/${trip.id}`;
    const openAs = (role, profile) =>
      visit(t, `/console/trips/${trip.id}`, { session: sessions[role], ...profile });
    return { seller, trip, path, openAs, map: `/operator/seat-maps/${trip.id}` };
  }

  return { company, newTrip };
}

export const dialogClosed = ({ page }) => page.getByRole("dialog").waitFor({ state: "detached" });
