// The console's pages for fleet.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
