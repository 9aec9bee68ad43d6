// Organisations, their staff and audit log, and a user's own data.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { PASSWORD } from "./shop.js";

const NAME = `Coast <i id="markup">Coaches</i>`;
const { shop, visit } = useShop();

test("an owner invites a new user, changes their role and verifies the audit log", async (t) => {
  const owner = await visit(t, "/console", { session: await shop.register() });
  await owner.audit("console-new");
  await owner.submit("Create organisation", { "Organisation name": NAME });
  await owner.follow("Staff");
  await owner.press("Invite staff");
  await owner.page.getByRole("combobox", { name: "Role" }).selectOption("Manager");
  await owner.submit("Send invitation", { "E-mail address": "new.manager@example.com" });
  await owner.assertSees("Open invitations");
  await owner.audit("console-staff");

  const { link } = await shop.mail("new.manager@example.com", /^Join Coast/);
  const guest = await visit(t, link.split("#")[1]);
  await guest.assertSees(`Join ${NAME}`);
  await guest.audit("invitation");
  await guest.follow("Create an account");
  await guest.submit("Create account", {
    "Full name": "Mina Manager",
    "E-mail address": "new.manager@example.com",
    Password: PASSWORD,
  });
  await guest.press("Accept invitation");
  await guest.follow("Plan and usage");
  await guest.assertSees("2 of 10");
  await guest.audit("console-plan");

  await owner.page.reload();
  const row = owner.page.getByRole("row", { name: "Mina Manager" });
  await row.getByRole("button", { name: "Change role" }).click();
  await owner.page.getByRole("combobox", { name: "Role" }).selectOption("Conductor");
  await owner.press("Save role");
  await row.getByText("Conductor").waitFor();
  await guest.page.reload();
  await guest.assertSees("No access");

  await owner.follow("Settings");
  await owner.submit("Save changes", { "Organisation name": `${NAME} Ltd` });
  await owner.assertSees("Saved.");
  await owner.audit("console-settings");
  await owner.follow("Audit log");
  await owner.assertSees("from: manager, to: conductor");
  await owner.press("Verify the log");
  await owner.assertSees("The log is intact after 5 actions");
  await owner.audit("console-audit");
  assert.equal(await owner.page.locator("#markup").count(), 0);
});

test("an admin changes an organisation's plan and opens it", async (t) => {
  await shop.api("/orgs", { name: "Alpine Lines" }, (await shop.register()).access_token);
  const admin = await visit(t, "/console", { session: await shop.api("/auth/login", shop.admin) });
  const row = admin.page.getByRole("row", { name: "Alpine Lines" });
  await row.getByRole("button", { name: "Change plan" }).click();
  await admin.page.getByRole("combobox", { name: "Plan" }).selectOption("Business");
  await admin.press("Save plan");
  await row.getByText("Business").waitFor();
  await admin.audit("console-admin");
  await row.getByRole("button", { name: "Open" }).click();
  await admin.follow("Plan and usage");
  await admin.assertSees("You are on the Business plan");
});

test("a user downloads their data and deletes their account", async (t) => {
  const session = await shop.register();
  const buyer = await visit(t, "/profile", { session });
  const [download] = await Promise.all([
    buyer.page.waitForEvent("download"),
    buyer.press("Download my data"),
  ]);
  assert.deepEqual(JSON.parse(await readFile(await download.path())).user, session.user);
  await buyer.press("Delete account");
  await buyer.submit("Yes, delete account", { "Your password": "not the password" });
  await buyer.assertSees("The password is wrong");
  await buyer.submit("Yes, delete account", { "Your password": PASSWORD });
  await buyer.signIn(session.user.email);
  await buyer.assertSees("address or password is wrong");
});
