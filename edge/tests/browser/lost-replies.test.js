// Loses the reply of every form that changes something, submits it again, and counts the effects.
//
// A row of the tables in lost-replies/ has:
//   route    The request whose reply is lost, as openapi.json names it.
//   arrange  Gets the `Seller`, makes what the form needs, and returns:
//     page     The form's page.
//     session  Whose it is. The default is the owner's.
//     steps    What the user does before the last press: see `perform`.
//     effects  Reads the effects on the server. The default is the length of the audit log.
//   submit   The button that sends the request.
//   money    Enter in a field must not submit the form.
//   reload   The user reloads the page and repeats the steps before the second press.
//   refusal  What the user is told if the second press is refused. It must still have no effect.
//   replayed The effect is an e-mail, which can come late. So the reply must be a stored one.
//   keyless  The route is safe to repeat, and so gets no key.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { useShop } from "./fixture.js";
import { BUYER_ROWS } from "./lost-replies/buyers.js";
import { CATALOG_ROWS } from "./lost-replies/catalog.js";
import { installNetwork } from "./lost-replies/network.js";
import { ORDER_ROWS } from "./lost-replies/orders.js";
import { ORGANISATION_ROWS } from "./lost-replies/organisation.js";
import { EXEMPT, WRITE_ROUTES, patternOf } from "./lost-replies/routes.js";
import { TRIP_ROWS } from "./lost-replies/trips.js";
import { Seller } from "./seller.js";
import { eventually } from "./shop.js";

const ROWS = [...CATALOG_ROWS, ...TRIP_ROWS, ...ORDER_ROWS, ...BUYER_ROWS, ...ORGANISATION_ROWS];

// All rows share one tab, because loading the console takes longer than most of them.
let seller, user, closeTab;
after(() => closeTab?.());
const { shop, visit } = useShop();
let opening;
const openTab = () =>
  (opening ??= (async () => {
    seller = await Seller.create(shop, "coast");
    user = await visit({ after: (close) => (closeTab = close) }, "/forgot");
    await user.page.addInitScript(installNetwork);
    await user.page.reload();
  })());

test("every route that changes something has a row, or a reason to have none", () => {
  const covered = new Set(ROWS.map(({ route }) => route));
  const listed = [...covered, ...Object.values(EXEMPT).flat()];
  assert.deepEqual(listed.toSorted(), WRITE_ROUTES.toSorted());
});

for (const row of ROWS) {
  const again = row.reload ? "after a reload" : "at a second press";
  test(`${row.route} acts once ${again}`, () => openTab().then(() => loseReply(row)));
}

async function loseReply(row) {
  const { route, arrange, submit, money, reload, refusal, replayed, keyless } = row;
  const { page } = user;
  const form = await arrange(seller);
  const { steps = [], effects = auditLength } = form;
  await open(form.page, form.session ?? seller.owner);
  await perform(steps);
  const initial = await effects();
  await watch(route, true);
  if (money) await assertEnterDoesNothing(submit);
  await buttonNamed(submit).click();
  const [first] = await attempts(1);
  assert.equal(first.refusal, undefined);
  await user.assertSees(keyless ? "Please try again" : "may or may not have gone through");
  await eventually("the effect", async () => !isDeepStrictEqual(await effects(), initial));
  const once = await effects();

  if (reload) {
    await page.reload();
    await perform(steps);
    await watch(route, false);
  }
  await buttonNamed(submit).click();
  const second = (await attempts(reload ? 1 : 2)).at(-1);
  assert.equal(second.key, first.key);
  assert.equal(Boolean(first.key), !keyless);
  await page.locator("form.busy").waitFor({ state: "detached" });
  if (replayed) await user.assertSees("This had already gone through");
  if (refusal) await user.assertSees(refusal);
  else {
    assert.equal(second.refusal, undefined);
    assert.deepEqual(await page.locator("form [role=alert]:not(:empty)").allTextContents(), []);
  }
  assert.deepEqual(await effects(), once);
}

async function auditLength() {
  const [newest] = await seller.api(`/orgs/audit?user_id=${seller.owner.user.id}&per_page=1`);
  return newest.sequence;
}

/** Goes by way of a page that needs no session, so that the previous row's page has ended. */
async function open(route, session) {
  const { page } = user;
  await watch("nothing", false);
  await page.goto("/#/forgot");
  await page.getByRole("heading", { name: "Reset your password" }).waitFor();
  await page.evaluate(async (session) => {
    sessionStorage.clear();
    (await import("/assets/js/api/session.js")).storeSession(session);
  }, session);
  await page.goto(`/#${route}`);
  await page.getByRole("heading", { name: "Reset your password" }).waitFor({ state: "detached" });
}

/**
 * A step is the name of a button to press, or a function of the user, or values by label. `true`
 * ticks a box, and an object is a file.
 */
async function perform(steps) {
  for (const step of steps) {
    if (typeof step === "function") await step(user);
    else if (typeof step === "string" || step instanceof RegExp) await buttonNamed(step).click();
    else for (const [label, value] of Object.entries(step)) await enter(label, value);
  }
}

async function enter(label, value) {
  const { page } = user;
  // An open dialog hides the fields of the page.
  const usable = page.locator(
    ":is(dialog, body:not(:has(dialog[open]))) :is(input, select, textarea)",
  );
  const control = page.getByLabel(label).and(usable).first();
  if (value === true) await control.check();
  else if (typeof value === "object") await control.setInputFiles(value);
  else if (await control.evaluate((it) => it.matches("select"))) await control.selectOption(value);
  else await control.fill(value);
}

/** A dialog comes last in the document, and its button can be named like the one that opens it. */
function buttonNamed(name) {
  return user.page.getByRole("button", { name, exact: true }).last();
}

async function assertEnterDoesNothing(submit) {
  await buttonNamed(submit).click({ trial: true });
  const form = buttonNamed(submit).locator("xpath=ancestor::form");
  const inputs = await form.locator("input:enabled:visible").all();
  assert.ok(inputs.length > 0);
  for (const input of inputs) await input.press("Enter");
  assert.equal(await user.page.evaluate(() => window.network.submits), 0);
}

function watch(route, losesReply) {
  const settings = [patternOf(route), losesReply];
  return user.page.evaluate((settings) => window.network.watch(...settings), settings);
}

async function attempts(count) {
  const read = () => user.page.evaluate(() => window.network.attempts);
  await eventually("the request", async () => (await read()).length >= count);
  return read();
}
