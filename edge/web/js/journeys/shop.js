// The shop's pages and header links for journeys.

/** @type {import("../router.js").Route[]} */
export const routes = [];

/** @type {import("../router.js").Link[]} */
export const links = [];
