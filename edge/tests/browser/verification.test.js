// Confirming and changing the e-mail address.

import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { publicKey, privateKey } = generateKeyPairSync("ed25519");
const keys = [{ ...publicKey.export({ format: "jwk" }), kid: "key" }];
const issuer = createServer((_, response) => response.end(JSON.stringify({ keys })));
await once(issuer.listen(0, "127.0.0.1").unref(), "listening");

const { shop, visit } = useShop({
  SEATGRID_EDGE__OIDC__ISSUER: "issuer",
  SEATGRID_EDGE__OIDC__AUDIENCE: "shop",
  SEATGRID_EDGE__OIDC__JWKS_URL: `http://127.0.0.1:${issuer.address().port}`,
});

function oidcToken(name) {
  const claims = { iss: "issuer", aud: "shop", sub: name, name, exp: Date.now() / 1000 + 600 };
  const signed = [{ alg: "EdDSA", kid: "key" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString("base64url")}`;
}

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

test("a buyer from an OIDC issuer adds an address without a password", async (t) => {
  const session = {
    access_token: oidcToken("Ben"),
    user: { id: "ben", full_name: "Ben", role: "user" },
  };
  const buyer = await visit(t, "/profile", { session });
  await buyer.assertSees("Add an e-mail address to get your tickets");
  await buyer.audit("profile-without-address");
  await buyer.follow("Add e-mail address");
  await buyer.submit("Add address", { "New e-mail address": "ben@example.com" });
  await buyer.assertSees("We sent a link to ben@example.com");
  await buyer.page.goto((await shop.mail("ben@example.com", /Confirm your/)).link);
  await buyer.press("Confirm");
  await buyer.assertSees("Signed in as ben@example.com");
});
