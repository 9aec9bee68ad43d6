// The trip page's live seat map, where staff block seats, set channels and pause the sale.

import { hasPassed, sleep } from "../api/clock.js";
import { hasCode } from "../api/http.js";
import { badge, panel } from "../console/ui.js";
import { write } from "../fleet/api.js";
import { may } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { Availability } from "../show/availability.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection } from "../show/selection.js";
import { stopPicker } from "../show/stops.js";
import { fill, h, setText } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { form, submitButton } from "../ui/form.js";
import { count, joined } from "../ui/format.js";
import { blockButton, blockList, soldSeatButton } from "./blocks.js";
import { channelButton, channelList } from "./channels.js";
import { classPanel } from "./classes.js";
import { openSoldSeat } from "./sold-seat.js";
import { ALL_SEATS, staffMap } from "./source.js";

/** @import { Show } from "../api/types.js" */

const POLL_MS = 2000;

/**
 * @param {Show} show
 * @param {boolean} mayEdit
 * @param {AbortSignal} signal
 * @param {() => void} onSaleChange
 */
export async function seatControl(show, mayEdit, signal, onSaleChange) {
  let availability;
  try {
    const legs = { from_stop: 0, to_stop: show.stops.length - 1 };
    availability = await Availability.load(show, legs, ALL_SEATS);
  } catch (error) {
    // An archived trip has no seats. The rest of the page also works while a shard is down.
    const isGone = hasCode(error, "NOT_FOUND", "TRIP_NOT_FOUND");
    return !isGone && panel("Seats", h("p", "notice warning", describeError(error)));
  }
  const selection = new Selection(availability, [], "seat-control");
  const connection = badge("Live", "success");
  const checkSale = saleCheck(availability, onSaleChange);
  availability.subscribe(checkSale);
  poll(availability, connection, signal, checkSale);
  /** @param {string} seat */
  const onSoldSeat = (seat) => openSoldSeat(availability, seat, mayEdit);
  const options = { title: "Seats", staff: true, singleSeats: true };
  const card =
    availability.map.seats.length > 0
      ? seatPicker(selection, connection, { ...options, ...(may("check_in") && { onSoldSeat }) })
      : h("section", "card stack", h("div", "spread", h("h2", {}, "Places"), connection));
  card.append(occupancy(availability), mayEdit ? controls(selection) : "");
  return h(
    "div",
    "stack seat-control",
    !show.event_id && show.stops.length > 2 && stopPicker(availability, true),
    card,
    classPanel(availability, mayEdit && may("pricing")),
    blockList(availability, mayEdit),
    channelList(availability, mayEdit),
  );
}

/**
 * The seating stream has neither the channels nor the counts by state that this page shows.
 * @param {Availability} availability
 * @param {HTMLElement} connection
 * @param {AbortSignal} signal
 * @param {() => void} onPoll
 */
async function poll(availability, connection, signal, onPoll) {
  for (await sleep(POLL_MS); !signal.aborted; await sleep(POLL_MS)) {
    if (document.hidden) continue;
    const sameTrip = await availability.refresh(0).catch(() => null);
    if (sameTrip === false) {
      // Reloading by itself would discard what staff are typing on the page.
      connection.replaceWith(form(reloadPage, submitButton("Trip changed: reload", "secondary")));
      return;
    }
    setText(connection, sameTrip ? "Live" : "Reconnecting…");
    connection.className = `badge ${sameTrip ? "success" : "warning"}`;
    if (sameTrip) onPoll();
  }
}

/**
 * Returns a function that reports a change of the sale's state, which time alone can bring, or of
 * the numbers of blocked places and of passengers without a seat.
 * @param {Availability} availability
 * @param {() => void} onChange
 */
function saleCheck(availability, onChange) {
  const read = () => {
    const { frozen, closed, rules, displaced, totals } = staffMap(availability);
    const passed = [rules.sale_opens_at, rules.sale_closes_at].map((it) => hasPassed(it ?? null));
    return JSON.stringify([frozen, closed, rules, passed, displaced, totals.blocked]);
  };
  let known = read();
  return () => {
    const now = read();
    if (now !== known) onChange();
    known = now;
  };
}

/** @param {Availability} availability */
function occupancy(availability) {
  const [notice, list] = [h("p", { class: "notice warning", role: "status" }), h("ul", "muted")];
  availability.subscribe(() => {
    const { frozen, closed, zones } = staffMap(availability);
    setText(notice, closed ? "The sale is closed." : frozen ? "The sale is paused." : "");
    const lines = zones.map(({ name, totals: { free, held, paying, sold, blocked } }) => {
      const others = [
        held + paying > 0 && `${held + paying} reserved`,
        blocked > 0 && `${blocked} blocked`,
      ];
      return h("li", {}, `${name}: ${joined(`${free} free`, `${sold} sold`, ...others)}`);
    });
    fill(list, ...lines);
  });
  return h("div", "stack", notice, list);
}

/** @param {Selection} selection */
function controls(selection) {
  const { availability } = selection;
  const path = /** @type {const} */ (`/operator/seat-maps/${availability.show.id}`);
  const pause = toggle(
    availability,
    ["Pause sale", "Resume sale"],
    () => availability.map.frozen,
    (paused) => write("PUT", `${path}/sale`, { paused }),
  );
  const keep = toggle(
    availability,
    ["Keep wheelchair places", "Release wheelchair places"],
    () => staffMap(availability).rules.entitlements.includes("accessible"),
    (kept) => write("PUT", `${path}/wheelchair-places`, { kept }),
  );
  const units = toggle(
    availability,
    ["Sell tables whole", "Sell table seats singly"],
    () => Boolean(availability.map.rules.whole_units),
    (whole_units) => write("PUT", `${path}/selection-rules`, { whole_units }),
  );
  const gaps = toggle(
    availability,
    ["Prevent single empty seats", "Allow single empty seats"],
    () => Boolean(staffMap(availability).rules.no_single_gaps),
    (no_single_gaps) => write("PUT", `${path}/selection-rules`, { no_single_gaps }),
  );
  const { seats, closed } = availability.map;
  const status = h("small", { role: "status", hidden: seats.length === 0 });
  selection.subscribe(() => {
    const hint =
      "Select free seats to block them or to keep them for a channel. A sold seat shows its order.";
    setText(
      status,
      selection.notice || (selection.size ? `${count(selection.size, "seat")} selected.` : hint),
    );
  });
  const hasPlaces = seats.some((seat) => seat.attributes.includes("accessible"));
  const buttons = [
    blockButton(selection),
    seats.length > 0 && soldSeatButton(availability),
    channelButton(selection),
    !closed && pause,
    hasPlaces && keep,
    seats.some((seat) => seat.unit) && units,
    seats.length > 0 && gaps,
  ];
  return h("div", "stack", status, h("div", "toolbar", ...buttons));
}

/**
 * @param {Availability} availability
 * @param {[string, string]} labels For switching on, and off.
 * @param {() => boolean} isOn
 * @param {(on: boolean) => Promise<unknown>} set
 */
function toggle(availability, labels, isOn, set) {
  const submit = submitButton("", "secondary");
  availability.subscribe(() => setText(submit, labels[Number(isOn())]));
  return form(() => set(!isOn()).then(() => availability.refresh(0)), submit);
}
