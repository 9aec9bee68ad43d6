// The server's table of roles, and what the member in the console may do by it.

import { request } from "../api/http.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"Permission">} Permission */
/** @typedef {Schema<"RoleDescription">} Role */

/** @type {Role[]} */
let table = [];
/** @type {Permission[]} */
let granted = [];

/** Reads the table once. It changes only with a release. */
export async function loadRoles() {
  if (table.length === 0) table = (await request("GET", "/orgs/roles")).data;
  return table;
}

/**
 * The console's frame calls this before it renders a page.
 * @param {Schema<"Membership"> | undefined} membership
 */
export function actAs(membership) {
  granted = membership?.permissions ?? [];
}

/**
 * Whether the member has one of these permissions in the selected organisation.
 * @param {...Permission} permissions
 */
export function may(...permissions) {
  return permissions.some((permission) => granted.includes(permission));
}

/**
 * A sentence that names the roles with one of these permissions: "Ask an Owner or a Manager."
 * @param {...Permission} permissions
 */
export function whomToAsk(...permissions) {
  const able = table.filter((role) => permissions.some((it) => role.permissions.includes(it)));
  const names = able.map(({ role }) => `${/^[aeiou]/.test(role) ? "an" : "a"} ${memberName(role)}`);
  return `Ask ${new Intl.ListFormat("en-GB", { type: "disjunction" }).format(names)}.`;
}

/** @param {Role["role"]} role */
function memberName(role) {
  return role === "support" ? "member of Support" : capitalised(role);
}

/** The roles that the member can give and take: those with no permission that the member lacks. */
export function assignableRoles() {
  return may("people") ? table.filter((role) => role.permissions.every((it) => may(it))) : [];
}

/** @param {string} name A role or plan. */
export function capitalised(name) {
  return name.charAt(0).toUpperCase() + name.slice(1);
}
