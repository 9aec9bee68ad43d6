// The console's report pages.

import { breakdownPage } from "./breakdown.js";
import { loadPage } from "./load.js";
import { salesPage } from "./sales.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Reports",
    path: "/reports",
    permission: "reports",
    routes: [
      { path: /^\/reports$/, page: salesPage },
      { path: /^\/reports\/(shows|routes)$/, page: breakdownPage },
      { path: /^\/reports\/load$/, page: loadPage },
    ],
  },
];
