// Confirming and changing the e-mail address.

import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();

test("a new buyer confirms the address and then changes it", async (t) => {
  const password = "a long password";
  const buyer = await visit(t, "/register?next=/profile");
  const confirm = async (address) => {
    await buyer.page.goto((await shop.mail(address, /Confirm your/)).link);
    await buyer.assertSees("Confirm your contact details");
    await buyer.audit("verify");
    await buyer.press("Confirm");
    await buyer.assertSees("Confirmed. Thank you.");
    await buyer.assertSees(`Signed in as ${address}`);
  };
  await buyer.submit("Create account", {
    "Full name": "Ann",
    "E-mail address": "ann@example.com",
    Password: password,
  });
  await buyer.assertSees("ann@example.com is not confirmed yet");
  await buyer.audit("profile-unconfirmed");
  await confirm("ann@example.com");

  await buyer.follow("Change e-mail address");
  await buyer.submit("Change address", {
    "New e-mail address": "ann@example.org",
    "Your password": password,
  });
  await buyer.assertSees("We sent a link to ann@example.org");
  await buyer.audit("change-email");
  await buyer.follow("Back to your profile");
  await buyer.press("E-mail me a link");
  await buyer.assertSees("A link is on its way to ann@example.org");
  await confirm("ann@example.org");
  await shop.mail("ann@example.com", /was changed/);
});
