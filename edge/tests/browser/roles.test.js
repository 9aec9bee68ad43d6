// What each role sees in the console, against the table of permissions that the edge serves.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { sampleLayout } from "./shop.js";

const { shop, visit } = useShop();
/** Each entry of the menu, with the permissions of which it needs one. */
const MENU = {
  "Get started": ["settings"],
  Trips: ["view"],
  Timetable: ["catalog"],
  Fleet: ["fleet"],
  Events: ["catalog"],
  Halls: ["catalog"],
  Orders: ["orders"],
  Counter: ["counter"],
  Takings: ["counter", "reports"],
  "Check-in": ["check_in"],
  Waitlists: ["orders"],
  Seasons: ["pricing"],
  Pricing: ["pricing"],
  Reports: ["reports"],
  Payments: ["fraud"],
  Fraud: ["fraud"],
  Staff: ["view"],
  "Plan and usage": ["reports"],
  "Audit log": ["audit"],
  "API keys": ["settings"],
  Settings: ["settings"],
};

/** An organisation with a member of each role, and one object of each kind. */
async function createCompany() {
  const owner = await shop.register();
  const api = (path, body) => shop.api(path, body, owner.access_token);
  await api("/orgs", { id: "coast", name: "Coast Lines", time_zone: "UTC" });
  const roles = await api("/orgs/roles");
  const sessions = { owner };
  for (const { role } of roles.filter((it) => it.role !== "owner")) {
    const session = await shop.register();
    await api("/orgs/invites", { email: session.user.email, role });
    const [, token] = (await shop.mail(session.user.email, /Coast Lines/)).link.split("token=");
    await shop.api("/orgs/invites/accept", { token }, session.access_token);
    sessions[role] = session;
  }
  const stops = [{ name: "Central" }, { name: "Coast", minutes: 60 }];
  const route_id = (await api("/operator/routes", { name: "Coast line", stops })).id;
  const bus_id = (await api("/operator/buses", { plate: "B-SG 1", capacity: 20 })).id;
  await api("/operator/buses", { plate: "B-SG 2", capacity: 24 });
  const starts_at = new Date(Date.now() + 3 * 3_600_000).toJSON();
  const [day, departure] = starts_at.slice(0, 16).split("T");
  const prices = [{ amount: 1990 }];
  const days = { first_day: day, last_day: day };
  await api("/operator/schedules", { route_id, bus_id, departure, prices, ...days });
  const [trip] = await api("/catalog/trips");
  const places = { show_id: trip.id, seats: ["1A"] };
  const { booking } = await api("/operator/counter/sales", { places, method: "cash" });
  const layout = await sampleLayout("coach-50.json");
  const hall_id = (await api("/catalog/halls", { name: "Studio", layout })).id;
  await api("/catalog/events", { slug: "gala", name: "Gala" });
  await api("/catalog/events/gala/shows", { starts_at, hall_id, currency: "EUR", prices });
  return { roles, sessions, trip, reference: booking.order_reference };
}

let created;
const company = () => (created ??= createCompany());

async function open({ page }, href) {
  await page.evaluate(async (hash) => {
    if (location.hash === hash) return;
    const changed = new Promise((done) => addEventListener("hashchange", done, { once: true }));
    location.hash = hash;
    await changed;
  }, href);
  await page.locator("main:not([aria-busy]) h1").waitFor();
}

/** Opens every page of the console that links lead to, and returns their paths. */
async function followAllLinks(member, role) {
  const { page } = member;
  const refused = [];
  page.on("response", (response) => response.status() === 403 && refused.push(response.url()));
  const found = new Map([["", "#/console"]]);
  for (const href of found.values()) {
    await open(member, href);
    const heading = await page.locator("main h1").first().innerText();
    assert.doesNotMatch(heading, /No access|not found|went wrong/i, `${role} at ${href}`);
    assert.deepEqual(refused, [], `${role} at ${href}`);
    const links = page.locator('main a[href^="#/console/"]');
    for (const link of await links.evaluateAll((all) => all.map((it) => it.hash))) {
      const [path] = link.slice("#/console".length).split("?");
      if (!found.has(path)) found.set(path, link);
    }
  }
  return [...found.keys()];
}

test("every role sees the menu of its permissions, and can open every link", async (t) => {
  const { roles, sessions, trip } = await company();
  for (const { role, permissions } of roles) {
    const member = await visit(t, "/console", { session: sessions[role] });
    const paths = await followAllLinks(member, role);
    await open(member, "#/console/staff");
    const entries = member.page.getByRole("navigation", { name: "Console" }).getByRole("link");
    const has = (permission) => permissions.includes(permission);
    const expected = Object.keys(MENU).filter((label) => MENU[label].some(has));
    assert.deepEqual(await entries.allInnerTexts(), [...expected, "New organisation"], role);
    assert.equal(paths.includes(`/counter/${trip.id}`), has("counter"), role);
    assert.equal(paths.includes(`/passengers/${trip.id}`), has("check_in"), role);
    assert.equal(paths.includes(`/routes/${trip.route_id}/fares`), has("pricing"), role);
    await member.page.close();
  }
});

test("the invitation describes the role that the server enforces", async (t) => {
  const { roles, sessions } = await company();
  const described = (name) => roles.find(({ role }) => role === name).description;
  const manager = await visit(t, "/console/staff", { session: sessions.manager });
  const { page } = manager;
  await page.getByRole("button", { name: "Invite staff" }).press("Enter");
  const dialog = page.getByRole("dialog");
  await dialog.getByText(described("conductor"), { exact: true }).waitFor();
  assert.equal(await dialog.getByRole("option", { name: "Owner" }).count(), 0);
  await page.keyboard.type("new@example.com");
  await page.keyboard.press("Tab");
  await page.keyboard.press("d");
  await dialog.getByText(described("dispatcher"), { exact: true }).waitFor();
  await manager.audit("roles-invite");
  await dialog.getByRole("button", { name: "Send invitation" }).press("Enter");
  const invited = await visit(t, (await shop.mail("new@example.com", /Coast Lines/)).link);
  await invited.assertSees(described("dispatcher"));
  await invited.audit("roles-invitation");
});

test("a conductor cannot sell, and a dispatcher cannot read orders or set fares", async (t) => {
  const { sessions, trip, reference } = await company();
  const conductor = await visit(t, `/console/counter/${trip.id}`, { session: sessions.conductor });
  await conductor.assertSees("Ask an Owner, a Manager, a member of Support or a Cashier.");
  await conductor.audit("roles-no-access");
  await conductor.follow("See the staff and their roles");
  await conductor.assertSees(sessions.cashier.user.email);

  const order = `/console/orders/${reference}`;
  const dispatcher = await visit(t, order, { session: sessions.dispatcher });
  await dispatcher.assertSees("Ask an Owner, a Manager or a member of Support.");
  await open(dispatcher, `#/console/routes/${trip.route_id}/fares`);
  await dispatcher.assertSees("Ask an Owner or a Manager.");
});

test("a dispatcher swaps a vehicle at the present prices", async (t) => {
  const { sessions, trip } = await company();
  const dispatcher = await visit(t, `/console/trips/${trip.id}`, { session: sessions.dispatcher });
  await dispatcher.press("Swap vehicle");
  await dispatcher.press("Swap and notify");
  await dispatcher.page.getByRole("dialog").waitFor({ state: "detached" });
  await dispatcher.assertSees("B-SG 2");
});
