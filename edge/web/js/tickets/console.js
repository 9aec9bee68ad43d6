// The console's check-in page. A handheld scanner types the code and presses Enter.

import { staffCommand, staffRequest } from "../console/api.js";
import { consolePage, panel } from "../console/ui.js";
import { keepInUrl } from "../router.js";
import { refreshWith } from "../shown-again.js";
import { holderLabel, holderNoun } from "../ui/audience.js";
import { fill, h } from "../ui/dom.js";
import { button, labelled, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { cameraScanner } from "./camera.js";
import { passengerFinder } from "./finder.js";
import { passengerListPage } from "./passenger-list.js";
import { admitted, refused, verdict } from "./verdict.js";

/** @import { Input, Schema } from "#api" */
/** @typedef {Schema<"BoardingTrip">} BoardingTrip */
/** @typedef {Input<"CheckInConditions">} Conditions */

/** The end of a code tells tickets apart, and admits nobody. */
const SUBJECT_CHARS = 12;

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
async function checkInPage({ org, query, signal }) {
  const trips = await tripChooser(org.time_zone, query.get("trip"));
  const waiting = verdict("neutral", "Ready", "The result of each scan appears here.");
  const result = h("div", { role: "status" }, waiting);

  const showUndone = () => {
    fill(result, verdict("neutral", "Check-in undone", "The ticket can be used again."));
    scanner.querySelector("input")?.focus({ preventScroll: true });
    trips.reload();
    finder.refresh();
  };

  /**
   * @param {(conditions: Conditions) => Promise<{data: Schema<"Admission">}>} send
   * @param {boolean} any_time Staff have confirmed a ticket for another day, or whose ride is over.
   */
  async function admit(send, any_time = false) {
    // The previous passenger's result must not be taken for this one's.
    fill(result, verdict("neutral", "Checking", "Please wait."));
    try {
      const { data } = await send({ trip_id: trips.selected(), any_time });
      fill(result, admitted(data, showUndone));
      trips.count(data.ticket.admits);
    } catch (error) {
      fill(
        result,
        refused(
          error,
          button("Admit anyway", () => {
            // A handheld scanner types into the field that has the focus.
            scanner.querySelector("input")?.focus({ preventScroll: true });
            admit(send, true);
          }),
          showUndone,
        ),
      );
    }
    result.scrollIntoView({ block: "nearest" });
  }

  /** @param {string} code */
  const check = (code) =>
    admit((conditions) =>
      staffCommand("/operator/check-ins", { ...conditions, code }, code.slice(-SUBJECT_CHARS)),
    );
  /** @type {ReturnType<typeof passengerFinder>} */
  const finder = passengerFinder(
    trips.showId,
    (id) =>
      admit((conditions) =>
        staffCommand(`/operator/check-ins/${id}`, conditions).finally(finder.refresh),
      ),
    showUndone,
  );
  // The camera and the last verdict stay.
  refreshWith(signal, () => [trips.reload(), finder.refresh()]);
  const scanner = panel(
    "Scan a ticket",
    trips.element,
    codeForm(check, trips.element),
    cameraScanner(check, signal),
  );
  const intro =
    "Each ticket is admitted once. Refunded tickets and those for other days are refused.";
  return consolePage("Check-in", { intro }, h("div", "check-in", scanner, result), finder.element);
}

/** @param {(code: string) => Promise<void>} check @param {HTMLElement} trips */
function codeForm(check, trips) {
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
  trips.addEventListener("change", () => input.focus());
  return element;
}

/** @param {string} timeZone @param {string | null} chosen A trip's id. */
async function tripChooser(timeZone, chosen) {
  /** @returns {Promise<BoardingTrip[]>} */
  const load = async () => (await staffRequest("GET", "/operator/boarding")).data;
  let trips = await load();
  const options = trips.map(({ trip_id, title, starts_at }) =>
    h("option", { value: trip_id }, joined(dateAndTime(starts_at, timeZone), title)),
  );
  // Falling back to any trip would admit the tickets of the others.
  if (chosen && trips.every(({ trip_id }) => trip_id !== chosen)) {
    options.push(h("option", { value: chosen }, "Chosen earlier, and no longer listed"));
  }
  const hasOnlyEvents = trips.length > 0 && trips.every((trip) => trip.event_id);
  const [label, noun] = hasOnlyEvents ? ["Show", "show"] : ["Trip", "trip"];
  const any = h("option", { value: "" }, `Any ${noun}`);
  const select = h("select", { name: "trip", onchange: choose }, any, ...options);
  select.value = chosen ?? "";
  const progress = h("p", "muted");
  const current = () => trips.find(({ trip_id }) => trip_id === select.value);

  function choose() {
    keepInUrl({ trip: select.value });
    reload();
  }

  function show() {
    const trip = current();
    const counts =
      trip && `${trip.checked_in} of ${count(trip.booked, holderNoun(trip))} checked in.`;
    const list =
      trip && h("a", { href: `#/console/passengers/${trip.show_id}` }, `${holderLabel(trip)} list`);
    fill(progress, counts ?? `Choose a ${noun} to refuse tickets for other ${noun}s.`, " ", list);
  }

  /** The counts are only informative, so a failure keeps the old ones. */
  async function reload() {
    show();
    trips = await load().catch(() => trips);
    show();
  }

  show();
  return {
    element: h("div", "trip-chooser", labelled(label, select), progress),
    selected: () => select.value || null,
    showId: () => current()?.show_id,
    reload,
    /** Counts locally, which leaves the rate limit to the scans. @param {number} passengers */
    count(passengers) {
      const trip = current();
      if (trip) trip.checked_in += passengers;
      show();
    },
  };
}
