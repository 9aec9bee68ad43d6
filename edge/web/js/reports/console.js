// The console's pages for reports.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
