// Requests in the name of the selected organisation.

import { selectOrg, selectedOrgId, userRequest } from "../api/session.js";
import { reloadPage } from "../router.js";
import { saveFile } from "../ui/download.js";

/** @import { Command, Path, Requester } from "#api" */

/**
 * Selects an organisation and shows its first page.
 * @param {string} id
 */
export function openOrg(id) {
  selectOrg(id);
  if (location.hash === "#/console") reloadPage();
  else location.assign("#/console");
}

/** @type {Requester} */
export function staffRequest(method, path, options = {}) {
  const headers = { ...options.headers, "X-Organisation": selectedOrgId() };
  return userRequest(method, path, { ...options, headers });
}

/** @type {Command} */
export function staffCommand(path, body, subject) {
  return staffRequest("POST", path, { body, subject });
}

/**
 * A POST that changes nothing, such as a preview.
 * @type {Command}
 */
export function staffQuery(path, body) {
  return staffRequest("POST", path, { body, idempotent: true });
}

/**
 * @template {string} P
 * @param {Path<"GET", P>} path
 * @param {string} name The saved file's name.
 */
export async function download(path, name) {
  const { data } = await staffRequest("GET", path, { file: true });
  saveFile(/** @type {Blob} */ (data), name);
}
