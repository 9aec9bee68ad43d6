// The heading and tabs that the fraud pages share.

import { consolePage, tabs } from "../console/ui.js";

const TABS = [
  { label: "To review", path: "/fraud" },
  { label: "History", path: "/fraud/history" },
  { label: "Limits and rules", path: "/fraud/rules" },
];

/**
 * @param {import("../pricing/scope.js").Scope} scope
 * @param {string} current The path of a tab.
 * @param {...import("../ui/dom.js").Child} children
 */
export function fraudPage(scope, current, ...children) {
  const entries = TABS.map(({ label, path }) => ({
    label,
    href: scope.link(path),
    current: path === current,
  }));
  const intro = "Limit what one buyer can reserve, and check paid orders before tickets go out.";
  return consolePage(
    scope.title("Fraud checks"),
    { intro, actions: [scope.switcher] },
    tabs("Fraud checks", entries),
    ...children,
  );
}
