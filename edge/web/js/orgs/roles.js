// The staff roles, as the pages describe them.

/** @type {Record<string, string>} */
export const ROLES = {
  owner: "Everything, including settings and the audit log",
  manager: "Fleet, trips, prices, fraud review, payment issues, check-in, reports and staff",
  dispatcher: "Fleet, trips and check-in",
  analyst: "Reports",
  conductor: "Check-in",
};

/** @param {string} name A role or plan. */
export function capitalised(name) {
  return name.charAt(0).toUpperCase() + name.slice(1);
}
