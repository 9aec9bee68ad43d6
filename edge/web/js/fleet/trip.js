// One trip or show: its stops, prices and crew, and the changes that staff can make to it.

import {
  checkbox,
  confirmAction,
  consolePage,
  openDialog,
  panel,
  select,
  stats,
  table,
} from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button, field, form, submitButton } from "../ui/form.js";
import { dateAndTime, joined, money, timeOfDay } from "../ui/format.js";
import { read, readAll, write } from "./api.js";
import { PriceFields, crewFields, fromLocal, priceOf, readCrew, toLocal } from "./fields.js";
import { swapButton } from "./swap.js";
import { stateBadge } from "./trips.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { StaffMember, Trip } from "./api.js" */

/** @param {ConsoleContext} context */
export async function tripPage({ id, org }) {
  const [trip, staff, buses] = await Promise.all([
    read(`/catalog/trips/${id}`),
    read("/orgs/staff"),
    readAll("/operator/buses"),
  ]);
  const isLive = !["cancelled", "removed"].includes(trip.state);
  const [mayEdit, mayAssign] = [
    isLive && org.permissions.includes("catalog"),
    isLive && org.permissions.includes("fleet"),
  ];
  const others = buses.filter((bus) => bus.id !== trip.bus_id);
  const actions = [
    mayEdit && (trip.event_id ? rescheduleButton(trip) : delayButton(trip)),
    mayAssign && !trip.event_id && others.length > 0 && swapButton(trip, others),
    mayEdit && cancelButton(trip),
  ];
  const intro = joined(dateAndTime(trip.starts_at, trip.time_zones[0]), trip.venue);
  return consolePage(
    trip.title,
    { back: { label: "Trips", href: "#/console/trips" }, intro, actions },
    h("p", "toolbar", stateBadge(trip), h("span", "muted", remark(trip))),
    stats([
      { label: "Tickets sold", value: `${trip.tickets}` },
      { label: "Places", value: `${trip.capacity}` },
      ...(trip.plate ? [{ label: "Vehicle", value: trip.plate }] : []),
    ]),
    !trip.event_id && panel("Stops", stopTable(trip)),
    panel("Prices", mayEdit ? priceForm(trip) : priceTable(trip)),
    !trip.event_id && panel("Crew", mayAssign ? crewForm(trip, staff) : crewTable(trip, staff)),
  );
}

/** @param {Trip} trip */
function remark({ state, cancel_reason, schedule_id, follows_schedule }) {
  if (state === "cancelled") return joined(cancel_reason, "Passengers are notified and refunded.");
  if (!schedule_id) return "";
  return follows_schedule ? "Follows its schedule." : "Edited apart from its schedule.";
}

/** @param {Trip} trip */
function stopTable({ stops, time_zones }) {
  const rows = stops.map((stop, index) => ({ ...stop, zone: time_zones[index] }));
  return table(
    "Stops",
    [
      { label: "Stop", cell: (stop) => stop.name },
      { label: "Arrives", cell: (stop) => timeOfDay(stop.arrival, stop.zone) },
      { label: "Departs", cell: (stop) => timeOfDay(stop.departure, stop.zone) },
      { label: "Time zone", cell: (stop) => stop.zone.replaceAll("_", " ") },
    ],
    rows,
  );
}

/** @param {Trip} trip */
function priceTable({ zones, prices, currency }) {
  /** @param {string} zone @param {"amount" | "per_leg"} part */
  const amount = (zone, part) => money(priceOf(prices, zone)?.[part] ?? 0, currency);
  return table(
    "Prices",
    [
      { label: "Zone", cell: (zone) => zone },
      { label: "Fare", cell: (zone) => amount(zone, "amount"), numeric: true },
      { label: "Plus per leg", cell: (zone) => amount(zone, "per_leg"), numeric: true },
    ],
    zones,
  );
}

/** @param {Trip} trip */
function priceForm(trip) {
  const prices = new PriceFields(trip.currency, trip.prices, !trip.event_id);
  return form(
    async (values) => {
      const all = prices.read(values).map((it, n) => ({ ...it, zone: trip.zones[n] ?? null }));
      const body = { prices: all, waiting_room: Boolean(values.queue) };
      await write("PUT", `/catalog/trips/${trip.id}`, body);
      reloadPage();
    },
    prices.show(trip.state === "unpriced" ? [...trip.zones, "New zones"] : trip.zones),
    checkbox("Buyers queue in a waiting room", { name: "queue", checked: trip.waiting_room }),
    submitButton("Save prices", "secondary"),
  );
}

/** @param {Trip} trip @param {StaffMember[]} staff */
function crewTable({ crew }, staff) {
  /** @param {string} id */
  const name = (id) => staff.find((member) => member.user_id === id)?.full_name;
  return table(
    "Crew",
    [
      { label: "Name", cell: (member) => name(member.user_id) },
      { label: "Duty", cell: (member) => member.duty },
    ],
    crew,
    "No crew is assigned.",
  );
}

/** @param {Trip} trip @param {StaffMember[]} staff */
function crewForm(trip, staff) {
  return form(
    (values) =>
      write("PUT", `/catalog/trips/${trip.id}/crew`, { crew: readCrew(values) }).then(reloadPage),
    crewFields(staff, trip.crew),
    submitButton("Save crew", "secondary"),
  );
}

/** @param {Trip} trip */
function delayButton(trip) {
  const stops = trip.stops
    .slice(0, -1)
    .map(({ name }, index) => ({ value: `${index}`, label: name }));
  /** @param {Record<string, string>} values */
  const submit = async ({ minutes, from_stop }) => {
    const body = { minutes: Number(minutes), from_stop: Number(from_stop) };
    await write("POST", `/catalog/trips/${trip.id}/delay`, body);
    reloadPage();
  };
  const hint = "Added to the present times. A negative number takes a delay back.";
  return button("Report delay", () =>
    openDialog("Report delay", submitButton("Notify passengers"), submit, [
      field("Minutes", { name: "minutes", type: "number", required: "" }, hint),
      select("From stop", { name: "from_stop" }, stops),
    ]),
  );
}

/** @param {Trip} trip */
function rescheduleButton(trip) {
  const zone = trip.time_zones[0];
  /** @param {Record<string, string>} values */
  const submit = ({ starts_at }) =>
    write("PUT", `/catalog/trips/${trip.id}`, { starts_at: fromLocal(starts_at, zone) }).then(
      reloadPage,
    );
  const start = { name: "starts_at", type: "datetime-local", required: "" };
  return button("Reschedule", () =>
    openDialog("Reschedule", submitButton("Notify ticket holders"), submit, [
      field(
        "New start",
        { ...start, value: trip.starts_at && toLocal(trip.starts_at, zone) },
        zone,
      ),
    ]),
  );
}

/** @param {Trip} trip */
function cancelButton(trip) {
  return confirmAction(
    trip.event_id ? "Cancel show" : "Cancel trip",
    `This cannot be undone. All tickets (${trip.tickets}) are refunded in full, and their holders are notified.`,
    ({ reason }) => write("POST", `/catalog/trips/${trip.id}/cancel`, { reason }).then(reloadPage),
    field("Reason (optional)", { name: "reason", maxlength: 200 }, "Passengers see this."),
  );
}
