// The console's page for payment issues.

import { issuesPage } from "./issues.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Payments",
    path: "/payments",
    permission: "fraud",
    routes: [{ path: /^\/payments(?:\/(history))?$/, page: issuesPage }],
  },
];
