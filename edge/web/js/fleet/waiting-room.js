// The admission rate of a show's waiting room, and the load at which it switches itself on.

import { panel } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { read, write } from "./api.js";

/** @param {string} id */
export async function waitingRoomPanel(id) {
  const { active, waiting, settings } = await read(`/shows/${id}/waiting-room`);
  /** @param {string} text */
  const optional = (text) => (text ? Number(text) : null);
  /** @param {Record<string, string>} values */
  const save = ({ admit_per_minute, auto_per_minute }) =>
    write("PUT", `/shows/${id}/waiting-room`, {
      admit_per_minute: optional(admit_per_minute),
      auto_per_minute: optional(auto_per_minute),
    }).then(reloadPage);
  return panel(
    "Waiting room",
    form(
      save,
      h("p", "muted", active ? `On, with ${count(waiting, "buyer")} waiting.` : "Off."),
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
