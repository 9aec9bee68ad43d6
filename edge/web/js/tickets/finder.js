// Check-in for a passenger without a code, by the order's reference or by name.

import { panel, table } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { fill, h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { dateAndTime, joined } from "../ui/format.js";
import { checkInButton, checkedIn, listedPlace } from "./passenger-list.js";

/**
 * @param {() => string | undefined} selectedShow
 * @param {(ticket: string) => Promise<void>} admit
 * @param {() => void} onUndone
 */
export function passengerFinder(selectedShow, admit, onUndone) {
  const results = h("div", { class: "passengers", "aria-live": "polite" });
  let query = new URLSearchParams();

  async function search() {
    const list = table(
      "Tickets found",
      [
        { label: "Name", cell: (it) => h("strong", {}, h("bdi", {}, it.name || "No name")) },
        { label: "Place", cell: listedPlace },
        { label: "For", cell: (it) => joined(it.title, dateAndTime(it.departs_at, it.time_zone)) },
        { label: "Order", cell: (it) => it.reference && h("span", "reference", it.reference) },
        {
          label: "Check-in",
          cell: (it) =>
            it.checked_in_at
              ? checkedIn(it, onUndone)
              : form(() => admit(it.ticket_id ?? ""), checkInButton(it)),
        },
      ],
      await read(`/operator/passengers?${query}`),
      query.has("show_id")
        ? "No valid ticket has this reference, or this name on the chosen trip."
        : "No valid ticket has this reference. To find a name, choose the trip first.",
    );
    fill(results, list);
  }

  const input = { name: "q", required: true, minlength: 2, maxlength: 200, autocomplete: "off" };
  const fields = h(
    "div",
    "filters",
    field("Reference or name", input),
    submitButton("Find", "secondary"),
  );
  const searchForm = form(({ q }) => {
    const show_id = selectedShow();
    query = new URLSearchParams({ q, ...(show_id && { show_id }) });
    return search();
  }, fields);
  return {
    element: panel("Without a code", searchForm, results),
    /** Outdated results are removed if they cannot be read again. */
    refresh: () => query.has("q") && search().catch(() => fill(results)),
  };
}
