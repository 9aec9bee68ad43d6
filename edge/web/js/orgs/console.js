// The console's pages for the organisation itself.

import { auditPage } from "./audit.js";
import { keysPage } from "./keys.js";
import { planPage } from "./plan.js";
import { settingsPage } from "./settings.js";
import { staffPage } from "./staff.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Staff",
    path: "/staff",
    permission: "view",
    routes: [{ path: /^\/staff$/, page: staffPage }],
  },
  {
    label: "Plan and usage",
    path: "/plan",
    permission: "reports",
    routes: [{ path: /^\/plan$/, page: planPage }],
  },
  {
    label: "Audit log",
    path: "/audit",
    permission: "audit",
    routes: [
      {
        path: /^\/audit$/,
        page: ({ query, org }) => auditPage("/orgs/audit", "/audit", query, org),
      },
    ],
  },
  {
    label: "API keys",
    path: "/keys",
    permission: "settings",
    routes: [{ path: /^\/keys$/, page: keysPage }],
  },
  {
    label: "Settings",
    path: "/settings",
    permission: "settings",
    routes: [{ path: /^\/settings$/, page: settingsPage }],
  },
];
