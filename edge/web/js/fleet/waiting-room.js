// A show's waiting room: its switch, its admission rate, and the load that switches it on.

import { checkbox, panel } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { read, write } from "./api.js";

/** @import { Trip } from "./api.js" */

/** @param {Trip} trip */
export async function waitingRoomPanel({ id, waiting_room }) {
  const path = /** @type {const} */ (`/shows/${id}/waiting-room`);
  const record = new Versioned(await read(path), () => read(path));
  const { active, waiting, settings } = record.stored;
  /** @param {string} text */
  const optional = (text) => (text ? Number(text) : null);
  /** @param {Record<string, string>} values */
  const save = async (values) => {
    const admit_per_minute = optional(values.admit_per_minute);
    const auto_per_minute = optional(values.auto_per_minute);
    await record.save(({ version }) =>
      write("PUT", path, { admit_per_minute, auto_per_minute, if_version: version }),
    );
    // An untouched checkbox is not sent, so it cannot undo a change that was made elsewhere.
    const isOn = Boolean(values.queue);
    if (isOn !== waiting_room) await write("PUT", `/catalog/trips/${id}`, { waiting_room: isOn });
    reloadPage();
  };
  return panel(
    "Waiting room",
    form(
      save,
      h("p", "muted", active ? `On, with ${count(waiting, "buyer")} waiting.` : "Off."),
      checkbox("Buyers queue in a waiting room", { name: "queue", checked: waiting_room }),
      field(
        "Buyers admitted per minute",
        {
          name: "admit_per_minute",
          type: "number",
          min: 1,
          value: `${settings.admit_per_minute ?? ""}`,
        },
        "Leave empty for no limit.",
      ),
      field(
        "Switch on above (requests per minute)",
        {
          name: "auto_per_minute",
          type: "number",
          min: 0,
          value: `${settings.auto_per_minute ?? ""}`,
        },
        "Leave empty for the shop's default. 0 never switches it on.",
      ),
      submitButton("Save waiting room", "secondary"),
    ),
  );
}
