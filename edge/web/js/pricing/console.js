// The console's pages for pricing.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
