// Check-in for a passenger without a code, by the order's reference or by name.

import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { staffRequest } from "../console/api.js";
import { panel, table, withNote } from "../console/ui.js";
import { keepInUrl } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { dateAndTime, joined } from "../ui/format.js";
import { checkInButton, checkedIn, listedPlace } from "./passenger-list.js";

/** @typedef {import("#api").Schema<"FoundPassenger">} Found */

/**
 * @param {import("../router.js").PageContext} context Its `q` is the last search.
 * @param {() => string | undefined} selectedShow
 * @param {(ticket: string) => Promise<void>} admit
 * @param {() => void} onUndone
 * @returns {{element: HTMLElement, refresh: () => Promise<unknown>}}
 */
export function passengerFinder({ query }, selectedShow, admit, onUndone) {
  const results = h("div", { class: "stack passengers", "aria-live": "polite", tabindex: -1 });
  /** @param {string} q */
  const filterOf = (q) => {
    const show_id = selectedShow();
    return new URLSearchParams({ q, ...(show_id && { show_id }) });
  };
  let filter = filterOf(query.get("q") ?? "");
  let shownPage = 1;

  /** The pager has buttons, because a link would switch the camera off. @param {number} page */
  async function search(page) {
    const { data, meta } = await staffRequest("GET", `/operator/passengers?${filter}&page=${page}`);
    shownPage = page;
    /** @param {string} label @param {number} target */
    const turn = (label, target) =>
      form(() => search(target).then(() => results.focus()), submitButton(label, "secondary"));
    const previous = page > 1 && turn("Previous", page - 1);
    const next = page * meta.per_page < meta.total && turn("Next", page + 1);
    const emptyText = filter.has("show_id")
      ? "No valid ticket has this reference, or this name on the chosen trip."
      : "No valid ticket has this reference. To find a name, choose the trip first.";
    fill(
      results,
      table("Tickets found", columns(admit, onUndone), data, emptyText),
      (previous || next) && h("div", "toolbar", previous, next),
    );
  }

  const input = { name: "q", required: true, minlength: 2, maxlength: 200, autocomplete: "off" };
  const fields = h(
    "div",
    "filters",
    field("Reference or name", { ...input, value: filter.get("q") }),
    submitButton("Find", "secondary"),
  );
  const searchForm = form(({ q }) => {
    filter = filterOf(q);
    keepInUrl({ q });
    return search(1);
  }, fields);
  return {
    element: panel("Without a code", searchForm, results),
    /** Outdated results are removed if they cannot be read again. */
    refresh: async () => filter.get("q") && search(shownPage).catch(() => fill(results)),
  };
}

/**
 * @param {(ticket: string) => Promise<void>} admit
 * @param {() => void} onUndone
 * @returns {{label: string, cell: (row: Found) => import("../ui/dom.js").Child}[]}
 */
function columns(admit, onUndone) {
  return [
    { label: "Name", cell: (it) => h("strong", {}, h("bdi", {}, it.name || "No name")) },
    {
      label: "Place",
      cell: (it) => withNote(listedPlace(it), it.passenger && PASSENGER_LABELS[it.passenger]),
    },
    { label: "For", cell: (it) => joined(it.title, dateAndTime(it.departs_at, it.time_zone)) },
    { label: "Order", cell: (it) => it.reference && h("span", "reference", it.reference) },
    {
      label: "Check-in",
      cell: (it) =>
        it.checked_in_at
          ? checkedIn(it, onUndone)
          : form(() => admit(it.ticket_id ?? ""), checkInButton(it)),
    },
  ];
}
