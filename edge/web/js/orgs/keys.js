// The organisation's API keys.

import { ApiError } from "../api/http.js";
import { staffCommand, staffRequest } from "../console/api.js";
import {
  badge,
  confirmAction,
  consolePage,
  dialogButton,
  openDialog,
  select,
  table,
} from "../console/ui.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { field, submitButton } from "../ui/form.js";
import { dateAndTime } from "../ui/format.js";
import { words } from "./audit-text.js";
import { capitalised } from "./roles.js";

/** @import { Input, Schema } from "#api" */
/** @import { ConsoleContext } from "../console/frame.js" */

const LOST_KEY =
  "Your earlier attempt has created the key, but its secret was lost on the way and cannot be " +
  "shown again. Revoke that key in the list, and create another.";

const SCOPES = [
  { value: "read", label: "Read: trips, bookings and changes" },
  { value: "book", label: "Book: also sell and cancel seats" },
  { value: "manage", label: "Manage: also open and change trips" },
  { value: "check_in", label: "Check in: only admit tickets, for a gate" },
];

/** @param {ConsoleContext} context */
export async function keysPage({ org }) {
  const list = h("div", {}, await keyTable(org.time_zone));
  /** @param {unknown} error @returns {Promise<never>} */
  const explainLostKey = async (error) => {
    if (!(error instanceof ApiError && error.details.id)) throw error;
    fill(list, await keyTable(org.time_zone));
    throw new Error(LOST_KEY, { cause: error });
  };
  /** @param {Record<string, string>} values */
  const create = async ({ name, scope }) => {
    const body = { name, scope: /** @type {Input<"Scope">} */ (scope) };
    const { key } = (await staffCommand("/orgs/api-keys", body).catch(explainLostKey)).data;
    const hint = "Copy it now. It is not shown again.";
    const secret = field("Secret", { name: "secret", value: key, readonly: true }, hint);
    openDialog("Key created", submitButton("Done"), () => Promise.resolve(), [secret]);
    fill(list, await keyTable(org.time_zone));
  };
  const newKey = dialogButton(
    "New API key",
    "Create key",
    create,
    field("Name", { name: "name", required: true, maxlength: 100, autocomplete: "off" }),
    select("Scope", { name: "scope", value: "read" }, SCOPES),
  );
  const intro = `A key reaches your tickets, and the trips whose id starts with "org.${org.id}:".`;
  return consolePage("API keys", { intro, actions: [newKey] }, list);
}

/** @param {string} timeZone */
async function keyTable(timeZone) {
  /** @param {Schema<"ApiKey">} key */
  const revoke = ({ id, name }) =>
    confirmAction("Revoke", `Systems that use ${name} lose access at once.`, () =>
      staffRequest("DELETE", `/orgs/api-keys/${id}`).then(reloadPage),
    );
  return table(
    "API keys",
    [
      { label: "Name", cell: ({ name }) => h("strong", {}, name) },
      { label: "Scope", cell: ({ scope }) => badge(capitalised(words(scope))) },
      { label: "Created", cell: ({ created_at }) => dateAndTime(created_at, timeZone) },
      { label: "Actions", cell: revoke },
    ],
    (await staffRequest("GET", "/orgs/api-keys")).data,
    "This organisation has no API keys.",
  );
}
