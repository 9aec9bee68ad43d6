// The shop's pages for the waitlist.

import { entryPage } from "./entry-page.js";
import { joinPage } from "./join-page.js";
import { listPage } from "./list-page.js";

/** @type {import("../router.js").Route[]} */
export const routes = [
  { path: /^\/shows\/([\w-]+)\/waitlist$/, page: joinPage, access: "user" },
  { path: /^\/waitlist$/, page: listPage, access: "user" },
  { path: /^\/waitlist\/([\w-]+)$/, page: entryPage, access: "user" },
];
