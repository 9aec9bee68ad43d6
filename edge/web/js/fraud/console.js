// The console's pages for fraud.

import { policyPage } from "./policy.js";
import { reviewsPage } from "./reviews.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Fraud",
    path: "/fraud",
    permission: "fraud",
    routes: [
      { path: /^\/fraud(?:\/(history))?$/, page: reviewsPage },
      { path: /^\/fraud\/rules$/, page: policyPage },
    ],
  },
];
