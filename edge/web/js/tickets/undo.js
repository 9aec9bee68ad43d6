// The button that undoes a check-in.

import { hasCode } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { confirmAction } from "../console/ui.js";
import { assign } from "../ui/dom.js";

/**
 * It undoes only the check-in that the page shows, so the page may be out of date.
 * @param {{id: string, checked_in_at: string}} ticket
 * @param {string} whose Such as "Ann, seat 1A".
 * @param {() => unknown} onUndone
 * @param {string} [text] For a button in a narrow column.
 */
export function undoButton({ id, checked_in_at }, whose, onUndone, text) {
  const undo = async () => {
    const query = new URLSearchParams({ checked_in_at });
    try {
      await staffRequest("DELETE", `/operator/check-ins/${id}?${query}`, { idempotent: true });
    } catch (error) {
      if (!hasCode(error, "TICKET_USED")) throw error;
      throw new Error(
        "The ticket has been checked in again since then. Look it up again to undo that check-in.",
        { cause: error },
      );
    }
    // Runs once the dialog has closed, so that it can move the focus.
    setTimeout(onUndone);
  };
  const consequence = `${whose}: the ticket can then be used again, or returned if its terms allow.`;
  const element = confirmAction("Undo check-in", consequence, undo);
  if (text) element.textContent = text;
  return assign(element, { "aria-label": `Undo check-in: ${whose}` });
}
