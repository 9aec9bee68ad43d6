// The owner's first page: whether they run trips or events, and the steps to a first sale.

import { badge, consolePage, panel } from "../console/ui.js";
import { assign, h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { kindOf, readProgress } from "./progress.js";
import { eventSteps, tripSteps } from "./steps.js";
import { endWayBack, followedKind, offerWayBack } from "./way-back.js";

/** @import { ConsoleContext, Org } from "../console/frame.js" */
/** @import { Step } from "./steps.js" */

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Get started",
    path: "/start",
    // Only an owner has it, and an owner may take every step.
    permission: "settings",
    routes: [{ path: /^\/start$/, page: startPage }],
  },
];

const KINDS = [
  { kind: "trips", label: "I run trips", text: "Coaches, trains or ferries", steps: tripSteps },
  { kind: "events", label: "I run events", text: "Plays, concerts or films", steps: eventSteps },
];

/**
 * Where the console opens for an owner: at the steps until a ticket is sold, and then at the list
 * of what they sell.
 */
export async function ownersFirstPath() {
  const progress = await readProgress();
  if (!progress.hasSold) return "/start";
  return kindOf(progress) === "events" ? "/events" : "/trips";
}

/** Removes the link back to the steps if their last one, the sale, is done. @param {Org} org */
export async function endWayBackIfSold(org) {
  const followed = KINDS.find(({ kind }) => kind === followedKind(org.id));
  if (!followed) return;
  // After a failure the link stays, and the next page checks again.
  const steps = await readProgress().then(followed.steps, () => []);
  if (steps.at(-1)?.isDone) endWayBack(org.id);
}

/** @param {ConsoleContext} context */
async function startPage({ org, query }) {
  endWayBack(org.id);
  const progress = await readProgress();
  const answer = query.get("runs") ?? kindOf(progress);
  const chosen = KINDS.find(({ kind }) => kind === answer);
  const choices = KINDS.map(({ kind, label, text }) =>
    h(
      "a",
      { href: `#/console/start?runs=${kind}`, "aria-current": kind === chosen?.kind },
      h("strong", {}, label),
      h("span", {}, text),
    ),
  );
  return consolePage(
    "Get started",
    { intro: "A few steps lead to your first sale." },
    panel("Do you run trips or events?", h("div", "start-choices", ...choices)),
    chosen && stepsPanel(org, chosen.kind, chosen.steps(progress)),
  );
}

/** @param {Org} org @param {string} kind @param {Step[]} steps */
function stepsPanel(org, kind, steps) {
  const next = steps.find((step) => !step.isDone);
  const done = steps.filter((step) => step.isDone).length;
  const items = steps.map((step) =>
    stepItem(step, step === next, () => offerWayBack(org.id, kind)),
  );
  return panel(
    "Steps to your first sale",
    next
      ? h("p", "muted", `${done} of ${steps.length} steps are done.`)
      : h("p", "notice success", "You have sold your first ticket. It is listed under Orders."),
    h("ol", "start-steps", ...items),
  );
}

/** @param {Step} step @param {boolean} isNext @param {() => void} onclick */
function stepItem({ title, text, isDone, links }, isNext, onclick) {
  const openState = isNext ? badge("Next", "info") : badge("To do");
  const buttons = links.map(({ label, href }, index) => {
    const style = isNext && index === 0 ? "primary" : "secondary";
    return assign(linkButton(label, href, style), { onclick });
  });
  return h(
    "li",
    { "aria-current": isNext && "step" },
    h("div", "spread", h("h3", {}, title), isDone ? badge("Done", "success") : openState),
    !isDone && h("p", "muted", text),
    !isDone && buttons.length > 0 && h("div", "toolbar", ...buttons),
  );
}
