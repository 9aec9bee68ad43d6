// The console's pages for orders.

import { orderListPage } from "./list.js";
import { orderPage } from "./page.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Orders",
    path: "/orders",
    permission: "orders",
    routes: [
      { path: /^\/orders$/, page: orderListPage },
      { path: /^\/orders\/([\w-]+)$/, page: orderPage },
    ],
  },
];
