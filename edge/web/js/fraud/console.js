// The console's pages for fraud.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
