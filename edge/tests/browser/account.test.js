// Accounts, sessions, and text that users supply.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Buyer } from "./buyer.js";
import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const MARKUP = `<i id="markup">&amp;</i>`;
const { shop, visit } = useShop({ SEATGRID_EDGE__SHOP_NAME: MARKUP });

test("a forgotten password is reset through a link that works once", async (t) => {
  const { email } = (await shop.register()).user;
  const buyer = await visit(t, "/bookings");
  await buyer.signIn(email, "the wrong password");
  await buyer.assertSees("password is wrong");
  await buyer.audit("sign-in");
  await buyer.follow("Forgot your password?");
  await buyer.submit("Send link", { "E-mail address": email });
  await buyer.assertSees("a link is on its way");
  await buyer.audit("forgot");
  const { link } = await shop.mail(email, /Reset/);
  await buyer.page.goto(link);
  await buyer.submit("Change password", { "New password": "another password" });
  await buyer.assertSees("your account starts empty");
  await buyer.audit("new-account");
  await buyer.signIn(email, "another password");
  await buyer.assertSees("No bookings yet");
  await buyer.page.goto(link);
  await buyer.submit("Change password", { "New password": "a third password" });
  await buyer.assertSees("This link is invalid");
  await buyer.audit("reset");
});

test("a buyer who is signed in keeps an unverified account in a reset", async (t) => {
  const session = await shop.register();
  const { email } = session.user;
  await (await visit(t, "/forgot")).submit("Send link", { "E-mail address": email });
  const buyer = await visit(t, "/profile", { session });
  await buyer.page.goto((await shop.mail(email, /Reset/)).link);
  await buyer.submit("Change password", { "New password": "another password" });
  await buyer.assertSees("Your password has been changed");
});

test("the profile refuses a bad phone number and keeps a good one", async (t) => {
  const buyer = await visit(t, "/profile", { session: await shop.register() });
  await buyer.submit("Save changes", { "Mobile number": "12" });
  await buyer.assertSees("The mobile number");
  await buyer.audit("profile");
  await buyer.submit("Save changes", { "Mobile number": "+1 (202) 555-0100" });
  await buyer.assertSees("Saved.");
  await buyer.page.reload();
  assert.equal(await buyer.page.getByLabel("Mobile number").inputValue(), "+12025550100");
});

test("a profile in an older tab does not undo the number that another has saved", async (t) => {
  const session = await shop.register();
  const buyer = await visit(t, "/profile", { session });
  await buyer.page.getByLabel("Full name").fill("Ann Other");
  await shop.request("PUT", "/auth/me", { phone: "+12025550100" }, session.access_token);
  await buyer.press("Save changes");
  await buyer.assertSees("Saved.");
  const { full_name, phone } = await shop.api("/auth/me", undefined, session.access_token);
  assert.deepEqual([full_name, phone], ["Ann Other", "+12025550100"]);
});

test("two tabs refresh a refused token once, and sign out together", async (t) => {
  const session = { ...(await shop.register()), access_token: "outdated" };
  const first = await visit(t, "/", { session });
  const context = first.page.context();
  let [refusals, refreshes] = [0, 0];
  context.on("response", (response) => (refusals += Number(response.status() === 401)));
  await context.route("**/auth/refresh", async (route) => {
    refreshes++;
    await eventually("both tabs to be refused", () => refusals >= 2);
    await route.continue();
  });
  await first.follow("Profile");
  const second = await Buyer.open(context, "/bookings");
  await second.assertSees("No bookings yet");
  await first.press("Sign out");
  await second.assertSees("Sign in to reserve");
  assert.equal(refreshes, 1);
});

test("a revoked session leads to the sign-in page and back", async (t) => {
  const session = await shop.register();
  await shop.api("/auth/logout", {}, session.access_token);
  const buyer = await visit(t, "/bookings", { session });
  await buyer.signIn(session.user.email);
  await buyer.assertSees("No bookings yet");
});

test("a link to another user's booking shows nothing of it", async (t) => {
  const owner = await shop.register();
  const booking = await shop.api(
    "/bookings/reserve",
    { trip_id: "coach-101", quantity: 1 },
    owner.access_token,
  );
  const buyer = await visit(t, `/bookings/${booking.id}`, { session: await shop.register() });
  await buyer.assertSees("Page not found");
  await buyer.audit("not-found");
});

test("markup in names stays text in pages and in the e-mail", async (t) => {
  const layout = { name: MARKUP, zones: [{ name: MARKUP }], rows: [[MARKUP]] };
  const stops = [1, 2, 3].map((number) => ({ name: MARKUP + number }));
  await shop.newShow({ title: `Trip ${MARKUP}`, layout, stops });
  const session = await shop.register();
  const buyer = await visit(t, "/profile", { session });
  const assertLiteral = async (text) => {
    await buyer.assertSees(text);
    assert.equal(await buyer.page.locator("#markup").count(), 0);
  };
  await buyer.submit("Save changes", { "Full name": MARKUP });
  await assertLiteral(`Thank you, ${MARKUP}`);
  await buyer.page.goto(`/#/?${new URLSearchParams({ q: MARKUP })}`);
  await assertLiteral(`Trip ${MARKUP}`);
  await buyer.follow(`Trip ${MARKUP}`);
  await buyer.seat(MARKUP).click();
  await assertLiteral(`Seat ${MARKUP} · ${MARKUP}`);
  await buyer.press("Reserve");
  await buyer.pay();
  await assertLiteral(`${MARKUP}1 → ${MARKUP}3`);

  const mail = await shop.mail(session.user.email, /Booking confirmed/);
  await buyer.page.goto("about:blank");
  await buyer.page.setContent(mail.html);
  await assertLiteral(`Hello ${MARKUP}`);
});
