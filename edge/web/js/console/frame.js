// The operator console: its navigation, and the routes below #/console.

import { hasCode, ignoring } from "../api/http.js";
import { currentUser, selectOrg, selectedOrgId, userRequest } from "../api/session.js";
import { ADMIN_PAGES } from "../orgs/admin.js";
import { actAs, capitalised, loadRoles, may, whomToAsk } from "../orgs/roles.js";
import { newOrgPage } from "../orgs/settings.js";
import { errorPage, notFoundPage } from "../pages/error.js";
import { mayLeave } from "../router.js";
import { endWayBackIfSold, ownersFirstPath } from "../start/console.js";
import { wayBack } from "../start/way-back.js";
import { h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { statusCard } from "../ui/layout.js";
import { openOrg, staffRequest } from "./api.js";
import { removeClosedLinks } from "./closed-links.js";
import { allowedSections, findPage, menu } from "./menu.js";
import { select } from "./ui.js";

/** @import { Schema } from "#api" */
/** @import { PageContext } from "../router.js" */

/** @typedef {Schema<"Permission">} Permission */
/** @typedef {Schema<"Membership">} Org */
/** @typedef {PageContext & {org: Org}} ConsoleContext */
/**
 * @typedef {object} ConsoleRoute
 * @property {RegExp} path Its first group is the page's `id`.
 * @property {(context: ConsoleContext) => HTMLElement | Promise<HTMLElement>} page
 * @property {Permission} [permission] Replaces that of its section.
 */
/**
 * An entry of the navigation. Paths are relative to #/console.
 * @typedef {object} Section
 * @property {string} label
 * @property {string} path
 * @property {Permission | Permission[]} permission One of a list is enough.
 * @property {ConsoleRoute[]} routes
 */

/** @param {PageContext} context Its `id` is the path below #/console. */
export async function consoleFrame(context) {
  const adminPages = currentUser()?.role === "admin" ? ADMIN_PAGES : [];
  const [choices] = await Promise.all([organisations(adminPages.length > 0), loadRoles()]);
  // An admin that has created events still starts at the list of all organisations.
  const first = choices.find(({ organizer_id }) => !adminPages.length || !organizer_id);
  const org = choices.find(({ id }) => id === selectedOrgId()) ?? first;
  if (context.id === "/new" || (!org && !adminPages.length)) return newOrgPage();
  if (org) selectOrg(org.id);
  actAs(org);
  const allowed = allowedSections();
  const path = context.id.length > 1 ? context.id : await firstPath([...allowed, ...adminPages]);
  const adminPage = adminPages.find((page) => page.path === path);
  const section = findPage(path)?.section;
  const others = [...adminPages, { label: "New organisation", path: "/new" }];
  const side = h(
    "div",
    "console-side",
    org && switcher(org, choices),
    org && menuButton(),
    menu(allowed, others, adminPage ?? section),
  );
  const page = adminPage?.page(context) ?? (org && content(path, { ...context, org }));
  const main = (await page) ?? notFoundPage();
  // The sale's own pages keep the link to the steps. It ends at the next page of the menu.
  if (org && path === section?.path) await endWayBackIfSold(org);
  const reason = !adminPage && org?.suspension_reason;
  const notices = [reason && suspensionNotice(reason), org && wayBack(org.id)].filter(Boolean);
  const body = notices.length > 0 ? h("div", "stack", ...notices, main) : main;
  const frame = h("div", "container page console", side, body);
  // An admin that has opened no organisation has no role.
  if (org) removeClosedLinks(frame, context.signal);
  return frame;
}

/** @param {{path: string}[]} entries The pages that the user may open. */
function firstPath([{ path }]) {
  // After a failure the page itself shows the error, next to the menu.
  return path === "/start" ? ownersFirstPath().catch(() => path) : path;
}

/** Opens the navigation, which is collapsed on a phone. */
function menuButton() {
  const element = h(
    "button",
    { class: "button secondary console-menu", type: "button", "aria-expanded": "false" },
    "Menu",
  );
  element.addEventListener("click", () => {
    element.ariaExpanded = `${element.ariaExpanded !== "true"}`;
  });
  return element;
}

/** @param {string} reason */
function suspensionNotice(reason) {
  return h(
    "p",
    "notice danger",
    h("strong", {}, "This organisation is suspended. "),
    `Sales and changes are stopped; check-in still works. Reason: ${reason}`,
  );
}

/**
 * The user's organisations, and the one that an admin has opened.
 * @param {boolean} isAdmin
 */
async function organisations(isAdmin) {
  const memberships = (await userRequest("GET", "/orgs")).data;
  if (!isAdmin || !selectedOrgId()) return memberships;
  const opened = (await staffRequest("GET", "/orgs/current").catch(ignoring("NOT_FOUND")))?.data;
  return opened ? [opened, ...memberships.filter(({ id }) => id !== opened.id)] : memberships;
}

/** @param {Org} org @param {Org[]} choices */
function switcher(org, choices) {
  const role = capitalised(org.role);
  if (choices.length === 1) {
    return h("p", "console-org", h("strong", {}, org.name), h("small", {}, role));
  }
  const options = choices.map(({ id, name }) => ({ value: id, label: name }));
  const field = select("Organisation", { name: "org", value: org.id }, options, role);
  field.addEventListener("change", ({ target }) => {
    if (!(target instanceof HTMLSelectElement)) return;
    if (mayLeave()) openOrg(target.value);
    else target.value = org.id;
  });
  return field;
}

/** @param {string} path @param {ConsoleContext} context */
async function content(path, context) {
  const found = findPage(path);
  if (!found) return notFoundPage();
  const { route, needs } = found;
  if (!may(...needs)) return noAccess(whomToAsk(...needs));
  try {
    return await route.page({ ...context, id: route.path.exec(path)?.[1] ?? "" });
  } catch (error) {
    return hasCode(error, "FORBIDDEN") ? noAccess(whomToAsk("people")) : errorPage(error);
  }
}

/** For a bookmark, or a link from a colleague. @param {string} advice */
function noAccess(advice) {
  const colleagues = linkButton("See the staff and their roles", "#/console/staff", "secondary");
  const text = `Your role does not include this page. ${advice}`;
  return statusCard("lock", "No access", text, colleagues);
}
