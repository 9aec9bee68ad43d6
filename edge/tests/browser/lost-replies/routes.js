// The API's routes that can change something, and the reasons for which some have no row.

import { readFileSync } from "node:fs";

const PREFIX = "/api/v1";
const { paths } = JSON.parse(readFileSync(new URL("../../../openapi.json", import.meta.url)));

/** Those that a page can call, such as `POST /catalog/trips/{id}/delay`. */
export const WRITE_ROUTES = Object.entries(paths).flatMap(([path, operations]) =>
  Object.entries(operations)
    .filter(([method]) => method !== "get" && path.startsWith(PREFIX))
    .filter(([, { security }]) => !security || security.some((scheme) => "token" in scheme))
    .map(([method]) => `${method.toUpperCase()} ${path.slice(PREFIX.length)}`),
);

/** No page calls these. Any browser test in which one does fails. */
const UNUSED = [
  "POST /admin/api-keys",
  "DELETE /admin/api-keys/{id}",
  "POST /admin/reports/rebuild",
  "POST /admin/signing-keys/rotate",
  "DELETE /admin/sinks/{sink}/dead-letters/{id}",
  "POST /admin/sinks/{sink}/redeliver",
  "POST /admin/sinks/{sink}/resume",
  "POST /admin/ticket-keys/rotate",
  "PUT /admin/users/{id}/email",
  "POST /admin/users/{id}/erase",
  "PUT /admin/users/{id}/role",
  "DELETE /admin/users/{id}/sessions",
  "POST /catalog/layouts/zones",
  "PUT /catalog/seasons/{id}",
  "POST /events",
  "DELETE /events/{slug}",
  "PUT /events/{slug}",
  "POST /events/{slug}/shows",
  "POST /payments/{id}/refund",
  "POST /queue/bypass",
  "POST /shows",
  "PUT /shows/{id}",
  "POST /shows/{id}/cancel",
  "POST /webhooks/external",
  "POST /webhooks/stripe",
];

/** The routes without a row, by the reason. */
export const EXEMPT = {
  "no page calls it": UNUSED,
  "the pages use it only to preview": [
    "POST /catalog/layouts/plan",
    "POST /catalog/trips/{id}/delay/preview",
    "POST /catalog/trips/{id}/end/preview",
    "POST /catalog/trips/{id}/hall/preview",
    "POST /catalog/trips/{id}/preview",
    "POST /catalog/trips/{id}/progress/preview",
    "POST /catalog/trips/{id}/rebook/preview",
    "POST /catalog/trips/{id}/reseat/preview",
    "POST /catalog/trips/{id}/vehicle/preview",
    "POST /operator/layouts/preview",
    "POST /operator/pricing/preview",
    "POST /operator/routes/{id}/fares.csv",
    "POST /operator/routes/{id}/preview",
    "POST /operator/schedules/{id}/preview",
    "POST /orgs/invites/preview",
  ],
  "it starts a session, and one whose reply is lost is never used": [
    "POST /auth/guests",
    "POST /auth/guests/resume",
    "POST /auth/login",
  ],
  "it ends the session or uses up the token that a second attempt would need": [
    "POST /auth/logout",
    "POST /auth/me/erase",
    "POST /auth/refresh",
    "POST /auth/reset-password",
  ],
  "an address has one account, so a second attempt leads to the sign-in": ["POST /auth/register"],
  "a visitor has no keys, and a second link does no harm": ["POST /auth/forgot-password"],
};

/** The source of a regular expression for the method and path of the route's requests. */
export function patternOf(route) {
  return `^${route.replace(" ", ` ${PREFIX}`).replace(/\{\w+\}/g, "[^/]+")}$`;
}

export function unusedRoute(method, path) {
  return UNUSED.find((route) => new RegExp(patternOf(route)).test(`${method} ${path}`));
}
