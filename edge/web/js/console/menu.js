// The console's sections, in the groups of its menu.

import { sections as counter } from "../counter/console.js";
import { eventSections, tripSections } from "../fleet/console.js";
import { sections as fraud } from "../fraud/console.js";
import { sections as halls } from "../halls/console.js";
import { sections as orders } from "../orders/console.js";
import { sections as orgs } from "../orgs/console.js";
import { may } from "../orgs/roles.js";
import { sections as payments } from "../payments/console.js";
import { sections as pricing } from "../pricing/console.js";
import { sections as reports } from "../reports/console.js";
import { sections as seasons } from "../seasons/console.js";
import { sections as start } from "../start/console.js";
import { sections as tickets } from "../tickets/console.js";
import { h } from "../ui/dom.js";
import { sections as waitlist } from "../waitlist/console.js";

/** @typedef {{label: string, path: string}} Entry */

const GROUPS = [
  { title: "", sections: start },
  { title: "Transport", sections: tripSections },
  { title: "Venue", sections: [...eventSections, ...halls] },
  { title: "Selling", sections: [...orders, ...counter, ...tickets, ...waitlist, ...seasons] },
  { title: "Money", sections: [...pricing, ...reports, ...payments, ...fraud] },
  { title: "Organisation", sections: orgs },
];

const SECTIONS = GROUPS.flatMap((group) => group.sections);

/** The sections that the member may open. */
export function allowedSections() {
  return SECTIONS.filter(({ permission }) => may(...[permission].flat()));
}

/**
 * The page at a path below #/console, with the permissions of which it needs one.
 * @param {string} path
 */
export function findPage(path) {
  for (const section of SECTIONS) {
    const route = section.routes.find((candidate) => candidate.path.test(path));
    if (route) return { section, route, needs: [route.permission ?? section.permission].flat() };
  }
  return undefined;
}

/** @param {string} path Below #/console. No role restricts a path outside the sections. */
export function mayOpen(path) {
  const found = findPage(path);
  return !found || may(...found.needs);
}

/**
 * A group without an allowed entry is left out.
 * @param {Entry[]} allowed The sections that the user may open.
 * @param {Entry[]} others Listed after the groups.
 * @param {Entry | undefined} current
 */
export function menu(allowed, others, current) {
  /** @param {Entry} entry */
  const link = (entry) =>
    h(
      "a",
      { href: `#/console${entry.path}`, "aria-current": entry === current && "page" },
      entry.label,
    );
  const groups = GROUPS.map(({ title, sections }) => {
    const links = sections.filter((section) => allowed.includes(section)).map(link);
    return links.length > 0 && h("div", "menu-group", title && h("h2", {}, title), ...links);
  });
  return h(
    "nav",
    { "aria-label": "Console" },
    ...groups,
    allowed.length > 0 && h("hr"),
    h("div", "menu-group", ...others.map(link)),
  );
}
