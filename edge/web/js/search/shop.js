// The shop's search page.

import { resultsPage } from "./results.js";

/** @type {import("../router.js").Route[]} */
export const routes = [{ path: /^\/search$/, page: resultsPage }];
