// The operator console: its navigation, and the routes below #/console.

import { hasCode } from "../api/http.js";
import { userRequest } from "../api/session.js";
import { sections as fleet } from "../fleet/console.js";
import { sections as fraud } from "../fraud/console.js";
import { sections as orgs } from "../orgs/console.js";
import { errorPage, notFoundPage } from "../pages/error.js";
import { sections as pricing } from "../pricing/console.js";
import { sections as reports } from "../reports/console.js";
import { sections as tickets } from "../tickets/console.js";
import { h } from "../ui/dom.js";
import { statusCard } from "../ui/layout.js";
import { sections as waitlist } from "../waitlist/console.js";
import { selectOrg, selectedOrgId } from "./api.js";

/** @import { PageContext } from "../router.js" */

/**
 * @typedef {"view" | "fleet" | "catalog" | "pricing" | "fraud" | "check_in" | "reports" | "people"
 *   | "audit" | "settings"} Permission
 */
/**
 * An organisation, with the user's role in it.
 * @typedef {object} Org
 * @property {string} id
 * @property {string} name
 * @property {string} time_zone
 * @property {string} currency
 * @property {string} plan
 * @property {string} role
 * @property {Permission[]} permissions
 */
/** @typedef {PageContext & {org: Org}} ConsoleContext */
/**
 * An entry of the navigation. Paths are relative to #/console.
 * @typedef {object} Section
 * @property {string} label
 * @property {string} path
 * @property {Permission} permission
 * @property {{path: RegExp, page: (context: ConsoleContext) => HTMLElement | Promise<HTMLElement>}[]} routes
 */

const SECTIONS = [...fleet, ...pricing, ...waitlist, ...tickets, ...fraud, ...reports, ...orgs];

/** @param {PageContext} context Its `id` is the path below #/console. */
export async function consoleFrame(context) {
  /** @type {Org[]} */
  const memberships = (await userRequest("GET", "/orgs")).data;
  const org = memberships.find(({ id }) => id === selectedOrgId()) ?? memberships[0];
  if (!org) return notFoundPage();
  selectOrg(org.id);
  const allowed = SECTIONS.filter(({ permission }) => org.permissions.includes(permission));
  const path = context.id || allowed[0]?.path;
  const section = SECTIONS.find(({ routes }) => routes.some((route) => route.path.test(path)));
  const links = allowed.map((entry) =>
    h(
      "a",
      { href: `#/console${entry.path}`, "aria-current": entry === section && "page" },
      entry.label,
    ),
  );
  return h(
    "div",
    "container page console",
    h("div", "console-side", h("nav", { "aria-label": "Console" }, ...links)),
    await content(section, path, { ...context, org }),
  );
}

/** @param {Section | undefined} section @param {string} path @param {ConsoleContext} context */
async function content(section, path, context) {
  const route = section?.routes.find((candidate) => candidate.path.test(path));
  if (!section || !route) return notFoundPage();
  if (!context.org.permissions.includes(section.permission)) return noAccess();
  try {
    return await route.page({ ...context, id: route.path.exec(path)?.[1] ?? "" });
  } catch (error) {
    return hasCode(error, "FORBIDDEN") ? noAccess() : errorPage(error);
  }
}

function noAccess() {
  return statusCard("lock", "No access", "Your role does not include this page. Ask an owner.");
}
