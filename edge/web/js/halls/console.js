// The console's pages for halls.

import { editorPage } from "./editor.js";
import { hallPage, hallsPage } from "./pages.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Halls",
    path: "/halls",
    permission: "catalog",
    routes: [
      { path: /^\/halls$/, page: hallsPage },
      { path: /^\/halls\/new$/, page: editorPage },
      { path: /^\/halls\/([\w-]+)$/, page: hallPage },
      { path: /^\/halls\/([\w-]+)\/edit$/, page: editorPage },
    ],
  },
];
