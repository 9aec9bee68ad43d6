// The console's report pages.

import { breakdownPage } from "./breakdown.js";
import { loadPage } from "./load.js";
import { salesPage } from "./sales.js";
import { sellersWords } from "./words.js";

/**
 * @param {(context: import("./page.js").ReportContext) => Promise<HTMLElement>} page
 * @returns {import("../console/frame.js").ConsoleRoute["page"]}
 */
function inSellersWords(page) {
  return async (context) => page({ ...context, words: await sellersWords() });
}

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Reports",
    path: "/reports",
    permission: "reports",
    routes: [
      { path: /^\/reports$/, page: inSellersWords(salesPage) },
      { path: /^\/reports\/(shows|routes)$/, page: inSellersWords(breakdownPage) },
      { path: /^\/reports\/load$/, page: inSellersWords(loadPage) },
    ],
  },
];
