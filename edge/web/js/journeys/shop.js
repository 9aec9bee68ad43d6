// The shop's pages and header links for journeys.

import { journeyPage } from "./page.js";

/** @type {import("../router.js").Route[]} */
export const routes = [{ path: /^\/journey$/, page: journeyPage }];

/** @type {import("../router.js").Link[]} */
export const links = [];
