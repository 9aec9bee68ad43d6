// Whose rules a page shows: the organisation's or, for an admin, those of all other shows.

import { currentUser, userRequest } from "../api/session.js";
import { h } from "../ui/dom.js";

/** @import { Body, Command, Method, Path } from "#api" */

/** @param {import("../console/frame.js").ConsoleContext} context @param {string} path */
export function ruleScope({ org, query }, path) {
  const isPlatform = query.has("platform");
  const headers = { "X-Organisation": isPlatform ? "default" : org.id };
  const other = isPlatform
    ? h("a", { href: `#/console${path}` }, `Back to ${org.name}`)
    : h("a", { href: `#/console${path}?platform` }, "Shows without an organisation");
  return {
    /**
     * @template {Method} M
     * @template {string} P
     * @param {M} method
     * @param {Path<M, P>} route
     * @param {Body<M, P>} [body]
     */
    request: (method, route, body) => userRequest(method, route, { body, headers }),
    /** A POST that changes nothing. @type {Command} */
    query: (route, body) => userRequest("POST", route, { body, headers, idempotent: true }),
    /** Keeps the scope in a link. @param {string} target */
    link: (target) =>
      `#/console${target}${isPlatform ? `${target.includes("?") ? "&" : "?"}platform` : ""}`,
    /** @param {string} title */
    title: (title) => (isPlatform ? `${title} of shows without an organisation` : title),
    switcher: currentUser()?.role === "admin" && other,
  };
}

/** @typedef {ReturnType<typeof ruleScope>} Scope */
