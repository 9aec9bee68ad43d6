// An organisation's API keys and its suspension.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();

async function ownerOf(t, name) {
  const session = await shop.register();
  await shop.api("/orgs", { name }, session.access_token);
  return visit(t, "/console/keys", { session });
}

test("an owner creates and revokes an API key", async (t) => {
  const owner = await ownerOf(t, "Coast Coaches");
  await owner.press("New API key");
  await owner.submit("Create key", { Name: "Box office" });
  assert.match(await owner.page.getByLabel("Secret").inputValue(), /^sg_/);
  await owner.press("Done");
  await owner.assertSees("Box office");
  await owner.audit("console-keys");
  await owner.press("Revoke");
  await owner.press("Yes, revoke");
  await owner.assertSees("has no API keys");
});

test("an admin suspends an organisation, and its staff see why", async (t) => {
  const owner = await ownerOf(t, "Alpine Lines");
  const admin = await visit(t, "/console", { session: await shop.api("/auth/login", shop.admin) });
  const row = admin.page.getByRole("row", { name: "Alpine Lines" });
  await row.getByRole("button", { name: "Suspend" }).click();
  await admin.submit("Yes, suspend", { Reason: "<b>Unpaid</b> invoices" });
  await row.getByText("Suspended").waitFor();
  await admin.audit("console-admin-suspended");
  await owner.page.reload();
  await owner.assertSees("Reason: <b>Unpaid</b> invoices");
  await owner.audit("console-suspended");
  await admin.press("Lift suspension");
  await admin.press("Yes, lift suspension");
  await row.getByRole("button", { name: "Suspend" }).waitFor();
});
