// The console's check-in page. A handheld scanner types the code and presses Enter.

import { consolePage, panel } from "../console/ui.js";
import { refreshWith } from "../shown-again.js";
import { h } from "../ui/dom.js";
import { labelled, submitButton } from "../ui/form.js";
import { cameraScanner } from "./camera.js";
import { passengerFinder } from "./finder.js";
import { passengerListPage } from "./passenger-list.js";
import { ScanResult } from "./scan-result.js";
import { TripChooser } from "./trip-chooser.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Check-in",
    path: "/check-in",
    permission: "check_in",
    routes: [
      { path: /^\/check-in$/, page: checkInPage },
      { path: /^\/passengers\/([\w-]+)$/, page: passengerListPage },
    ],
  },
];

/** @param {import("../console/frame.js").ConsoleContext} context */
async function checkInPage(context) {
  const trips = await TripChooser.load(context);
  const isFilming = () => stage.querySelector("video:not([hidden])") !== null;
  // A handheld scanner types into the field that has the focus. On a phone, that opens the
  // keyboard, which would cover the camera.
  const focusScanner = () => {
    if (!isFilming()) scanner.querySelector("input")?.focus({ preventScroll: true });
  };
  const onUndone = () => {
    result.showUndone();
    focusScanner();
    trips.refresh();
    finder.refresh();
  };
  const reveal = () => stage.scrollIntoView({ block: isFilming() ? "start" : "nearest" });
  const result = new ScanResult(context, {
    tripId: () => trips.tripId,
    onAdmitted: (passengers) => trips.count(passengers),
    onUndone,
    onTriedById: () => void finder.refresh(),
    reveal,
    focusScanner,
  });
  /** @param {string} code */
  const check = (code) => result.admitByCode(code);
  /** @param {string} ticket @returns {Promise<void>} */
  const admit = (ticket) => result.admitById(ticket);
  const finder = passengerFinder(context, () => trips.showId, admit, onUndone);
  const scanner = panel("Scan a ticket", trips.element, codeForm(check));
  catchScans(scanner, context.signal);
  /** @type {HTMLElement} */
  const stage = h(
    "div",
    "stack stage",
    cameraScanner(check, reveal, context.signal),
    result.element,
  );
  trips.element.addEventListener("change", () => {
    // The verdict was about the trip that was chosen before.
    result.clear();
    focusScanner();
  });
  // A new rendering would switch the camera off.
  refreshWith(context.signal, () => [trips.refresh(), finder.refresh(), result.restore()]);
  await Promise.all([result.restore(), finder.refresh()]);
  const intro = "Each ticket is admitted once. Void tickets and those for other days are refused.";
  return consolePage("Check-in", { intro }, h("div", "check-in", scanner, stage), finder.element);
}

/**
 * Moves the focus to the code's field at a scan's first character, which then lands there.
 * @param {HTMLElement} scanner
 * @param {AbortSignal} signal
 */
function catchScans(scanner, signal) {
  /** @param {KeyboardEvent} event */
  const redirect = ({ key, ctrlKey, metaKey, altKey }) => {
    // Space presses the button that has the focus.
    const isCharacter = key?.length === 1 && key !== " " && !ctrlKey && !metaKey && !altKey;
    // A list is no text field: a scan into the list of trips would choose another trip.
    const isTypingElsewhere = document.querySelector(":read-write:focus, dialog[open]") !== null;
    if (!isCharacter || isTypingElsewhere) return;
    const input = scanner.querySelector("input");
    input?.focus({ preventScroll: true });
    // Leftover text would spoil the code.
    input?.select();
  };
  document.addEventListener("keydown", redirect, { signal });
}

/** @param {(code: string) => Promise<void>} check */
function codeForm(check) {
  const input = h("input", { name: "code", required: true, autocomplete: "off" });
  const hint = "Use a scanner, or paste the text of the QR code.";
  const element = h(
    "form",
    "stack",
    labelled("Ticket code", input, hint),
    submitButton("Check in"),
  );
  // Scans are queued: a form that ignores input while it is busy would drop one unnoticed.
  let previous = Promise.resolve();
  element.addEventListener("submit", (event) => {
    event.preventDefault();
    const code = input.value;
    previous = previous.then(() => check(code));
    input.value = "";
    input.focus();
  });
  return element;
}
