// The shop's pages for seasons.

import { seasonPage } from "./page.js";

/** @type {import("../router.js").Route[]} */
export const routes = [{ path: /^\/seasons\/([\w-]+)$/, page: seasonPage }];
