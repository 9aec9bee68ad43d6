// The shop's pages for journeys.

import { journeyPage } from "./page.js";

/** @type {import("../router.js").Route[]} */
export const routes = [{ path: /^\/journey$/, page: journeyPage }];
