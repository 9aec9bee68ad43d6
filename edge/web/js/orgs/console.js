// The console's pages for orgs.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
