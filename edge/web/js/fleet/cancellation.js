// Cancelling a trip or show, and the bookings that get no refund for it.

import { staffRequest } from "../console/api.js";
import {
  checkbox,
  confirmAction,
  openConfirmation,
  panel,
  quietButton,
  select,
  table,
} from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { holderLabel } from "../ui/audience.js";
import { h, setText } from "../ui/dom.js";
import { field } from "../ui/form.js";
import { count, money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { write } from "./api.js";
import { orderLink } from "./order-link.js";

/** @import { Trip } from "./api.js" */
/** @import { LiveTrip } from "./live-trip.js" */

/** @param {Trip} trip */
const neverLeft = (trip) => (trip.event_id ? "The show never began" : "The vehicle never left");

/** @param {Trip} trip @param {Partial<import("#api").Schema<"ShowCancellation">>} body */
const cancel = (trip, body) =>
  write("POST", `/catalog/trips/${trip.id}/cancel`, body).then(reloadPage);

/** @param {LiveTrip} live */
export function cancelButton(live) {
  const label = live.trip.event_id ? "Cancel show" : "Cancel trip";
  return quietButton(label, () => openCancellation(live.trip, label));
}

/** @param {Trip} trip @param {string} label */
function openCancellation(trip, label) {
  const outcome = h("span", { role: "status" }, consequence(trip, false));
  const keep = checkbox("Keep the bookings instead, to rebook them onto other trips", {
    name: "keep",
  });
  keep.addEventListener("change", () =>
    setText(outcome, consequence(trip, Boolean(keep.querySelector(":checked")))),
  );
  /** @param {Record<string, string>} values */
  const submit = (values) =>
    cancel(trip, {
      reason: values.reason,
      not_departed: values.answer === "no",
      ran: values.answer === "yes",
      keep_bookings: Boolean(values.keep),
    });
  const hint = `${holderLabel(trip)}s see this.`;
  openConfirmation(label, outcome, submit, [
    field("Reason (optional)", { name: "reason", maxlength: 200 }, hint),
    trip.departed_stops > 0 && progressQuestion(trip),
    !trip.event_id && trip.tickets > 0 && keep,
  ]);
}

/** @param {Trip} trip @param {boolean} keepsBookings */
function consequence({ tickets, shop_tickets }, keepsBookings) {
  const elsewhere = tickets - shop_tickets;
  const sentences = keepsBookings
    ? [
        `The shop's tickets (${shop_tickets}) stay valid without a seat, and their holders are notified.`,
        "Nothing is refunded now. Those that you do not rebook are refunded when their ride would be over.",
        elsewhere > 0 && `Those sold elsewhere (${elsewhere}) are kept too.`,
      ]
    : [
        `The shop's tickets (${shop_tickets}) are refunded unless the ride or show is over, and their holders are notified.`,
        elsewhere > 0 &&
          `Those sold elsewhere (${elsewhere}) end too; their seller must refund them.`,
      ];
  return ["This cannot be undone.", ...sentences].filter(Boolean).join(" ");
}

/** Ends the bookings that have outlived the cancellation of their trip. @param {Trip} trip */
export function refundRestButton(trip) {
  return confirmAction(
    "Refund the rest",
    "The bookings that are still on this trip end, and the shop refunds its own. This cannot be undone.",
    () => cancel(trip, {}),
  );
}

/** Times that have passed do not tell whether the trip ran. @param {Trip} trip */
function progressQuestion(trip) {
  const never = `${neverLeft(trip)}: refund every ticket`;
  const isOver = trip.departed_stops === trip.stops.length;
  const [whole, start] = trip.event_id
    ? ["Did the show take place?", "Did the show begin?"]
    : ["Did the trip run?", "Did the vehicle leave?"];
  return select(isOver ? whole : start, { name: "answer", required: "" }, [
    { value: "", label: "Choose" },
    { value: "yes", label: isOver ? "Yes: refund no ticket" : "Yes: refund what is not over" },
    { value: "no", label: never },
  ]);
}

/** Nothing if every booking is refunded. @param {Trip} trip @param {URLSearchParams} query */
export async function unrefundedPanel(trip, query) {
  if (!trip.unrefunded) return null;
  const { rows, pager } = await pagedList(query, (page) =>
    staffRequest("GET", `/catalog/trips/${trip.id}/unrefunded?page=${page}`),
  );
  const all = count(trip.unrefunded.count, "booking");
  const over = trip.event_id ? "the show was over" : "the ride was over";
  const refundAll = confirmAction(
    "Refund them",
    `${neverLeft(trip)}, so the shop refunds ${all} in full. This cannot be undone.`,
    () => cancel(trip, { not_departed: true }),
  );
  return panel(
    "Not refunded",
    h("p", "notice warning", `No refund for ${all}, because ${over} by the timetable.`),
    table(
      "Bookings without a refund",
      [
        { label: "Order", cell: (it) => orderLink(it.order_reference) },
        {
          label: "Booking",
          cell: (it) => (trip.event_id ? trip.title : `${it.origin} → ${it.destination}`),
        },
        { label: "Paid", cell: (it) => money(it.amount, it.currency), numeric: true },
      ],
      rows,
    ),
    pager,
    may("catalog") && h("div", "toolbar", h("span", {}, `${neverLeft(trip)}?`), refundAll),
  );
}
