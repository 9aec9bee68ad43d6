// The console's pages for tickets.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
