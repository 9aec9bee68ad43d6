// The console's pages for waitlist.

/** @type {import("../console/frame.js").Section[]} */
export const sections = [];
