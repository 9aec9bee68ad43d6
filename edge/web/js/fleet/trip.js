// One trip or show: its stops, prices and crew, and the changes that staff can make to it.

import { checkbox, consolePage, openDialog, panel, stats, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { seatControl } from "../seat-control/panel.js";
import { holderLabel } from "../ui/audience.js";
import { fill, h } from "../ui/dom.js";
import { button, form, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime, joined, money, timeOfDay } from "../ui/format.js";
import { read, readAll, write } from "./api.js";
import { cancelButton, unrefundedPanel } from "./cancellation.js";
import { displacedPanel } from "./displaced.js";
import { fareTableNotice } from "./fares.js";
import { PriceFields, crewFields, keepDefault, priceOf, readCrew } from "./fields.js";
import { offSalePanel, unusedPrices } from "./price-review.js";
import { earlyEndButton, progressButton } from "./progress.js";
import { OverlapConsent } from "./overlap.js";
import { delayButton, rescheduleButton } from "./retime.js";
import { openHallChange, swapButton } from "./swap.js";
import { aspectNames, stateBadge, ticketCount } from "./trips.js";
import { waitingRoomPanel } from "./waiting-room.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { StaffMember, Trip } from "./api.js" */

/** @param {ConsoleContext} context */
export async function tripPage({ id, org, signal }) {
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
  const halls = mayEdit && trip.event_id ? await readAll("/catalog/halls") : [];
  const actions = [
    mayEdit && (trip.event_id ? rescheduleButton(trip) : delayButton(trip)),
    mayEdit && !trip.event_id && progressButton(trip),
    mayEdit && !trip.event_id && earlyEndButton(trip),
    mayAssign && !trip.event_id && others.length > 0 && swapButton(trip, others),
    halls.length > 0 && button("Change hall", () => openHallChange(trip, halls)),
    mayEdit && trip.overrides.length > 0 && trip.state !== "departed" && followButton(trip),
    mayEdit && cancelButton(trip),
  ];
  const elsewhere = trip.tickets - trip.shop_tickets;
  const intro = joined(dateAndTime(trip.starts_at, trip.time_zones[0]), trip.venue);
  const status = h("p", "toolbar", ...statusOf(trip));
  const displaced = h("div");
  /** @param {Trip} now */
  const showDisplaced = async (now) => {
    const mayRebook = org.permissions.includes("catalog");
    const list = org.permissions.includes("check_in") && (await displacedPanel(now, mayRebook));
    fill(displaced, list).hidden = !list;
  };
  await showDisplaced(trip);
  // A failure leaves the old state. The seat map then says that it is reconnecting.
  const showSale = () =>
    read(`/catalog/trips/${id}`).then(
      (now) => {
        fill(status, ...statusOf(now));
        return showDisplaced(now);
      },
      () => {},
    );
  const back =
    trip.event_id && org.permissions.includes("catalog")
      ? { label: "Events", href: "#/console/events" }
      : { label: "Trips", href: "#/console/trips" };
  return consolePage(
    trip.title,
    { back, intro, actions },
    status,
    trip.vehicle_conflict && h("p", "notice warning", `Double-booked: ${trip.vehicle_conflict}.`),
    trip.hall_conflict && h("p", "notice warning", `Double-booked: ${trip.hall_conflict}.`),
    stats([
      { label: "Tickets sold", value: ticketCount(trip) },
      ...(elsewhere > 0 ? [{ label: "Outside the shop", value: `${elsewhere}` }] : []),
      { label: "Places", value: `${trip.capacity}` },
      ...(trip.plate ? [{ label: "Vehicle", value: trip.plate }] : []),
    ]),
    shortcuts(trip, org),
    offSalePanel(trip),
    unrefundedPanel(trip, org.permissions.includes("catalog")),
    displaced,
    isLive && (await seatControl(trip, mayEdit, signal, showSale)),
    !trip.event_id && panel("Stops", stopTable(trip)),
    await pricePanel(trip, mayEdit),
    mayEdit && (await waitingRoomPanel(trip.id)),
    !trip.event_id && panel("Crew", mayAssign ? crewForm(trip, staff) : crewTable(trip, staff)),
  );
}

/** @param {Trip} trip @param {ConsoleContext["org"]} org */
function shortcuts(trip, { permissions }) {
  const { id, state } = trip;
  /** @param {string} label @param {string} path */
  const link = (label, path) => linkButton(label, `#/console/${path}`, "secondary");
  const mayBoard = permissions.includes("check_in");
  return h(
    "div",
    "toolbar",
    mayBoard && ["on_sale", "departed"].includes(state) && link("Sell tickets", `counter/${id}`),
    mayBoard && link(`${holderLabel(trip)} list`, `passengers/${id}`),
    permissions.includes("catalog") && link("Find orders", `orders?show=${id}`),
  );
}

/** @param {Trip} trip */
function statusOf(trip) {
  const opens = dateAndTime(trip.sale_opens_at, trip.time_zones[0]);
  const start = trip.sale_state === "not_yet_open" && `The sale opens on ${opens}.`;
  return [stateBadge(trip), h("span", "muted", start, " ", remark(trip))];
}

/** @param {Trip} trip */
function remark(trip) {
  const { state, cancel_reason, schedule_id, overrides, unrefunded, displaced } = trip;
  if (state === "cancelled") {
    return joined(
      cancel_reason,
      unrefunded || displaced
        ? ""
        : `${holderLabel(trip)}s are notified, and refunded unless rebooked.`,
    );
  }
  if (!schedule_id) return "";
  if (overrides.length === 0) return "Follows its schedule.";
  return `Follows its schedule, except for its ${aspectNames(overrides)}.`;
}

/** @param {Trip} trip */
function stopTable({ stops, time_zones, departed_stops, state }) {
  /** @param {Trip["stops"][number]} stop @param {number} index */
  const statusAt = ({ no_boarding, no_alighting }, index) => {
    if (no_boarding && no_alighting) return "Not served";
    // The times of a cancelled trip pass although it does not run.
    if (index >= departed_stops || state === "cancelled") return "";
    const isEnd = stops.slice(index + 1).every((later) => later.no_alighting);
    return isEnd ? "Arrived" : "Left";
  };
  const rows = stops.map((stop, index) => ({
    ...stop,
    zone: time_zones[index],
    status: statusAt(stop, index),
  }));
  return table(
    "Stops",
    [
      { label: "Stop", cell: (stop) => stop.name },
      { label: "Arrives", cell: (stop) => timeOfDay(stop.arrival, stop.zone) },
      { label: "Departs", cell: (stop) => timeOfDay(stop.departure, stop.zone) },
      { label: "Time zone", cell: (stop) => stop.zone.replaceAll("_", " ") },
      { label: "Status", cell: (stop) => stop.status },
    ],
    rows,
  );
}

/** @param {Trip} trip @param {boolean} mayEdit */
async function pricePanel(trip, mayEdit) {
  const notice = await fareTableNotice(trip);
  const unpriced = trip.unpriced_zones.join(", ");
  return panel(
    "Prices",
    unpriced && h("p", "notice warning", `The zones have changed. Save a price for: ${unpriced}.`),
    notice,
    unusedPrices(trip),
    mayEdit ? priceForm(trip, Boolean(notice)) : priceTable(trip),
  );
}

/** @param {Trip} trip */
function priceTable({ zones, prices, currency, event_id }) {
  /** @param {string} zone @param {"amount" | "per_leg"} part */
  const amount = (zone, part) => {
    const price = priceOf(prices, zone);
    return price?.for_sale === false ? "Not for sale" : money(price?.[part] ?? 0, currency);
  };
  /** @param {string} zone */
  const perLeg = (zone) => amount(zone, "per_leg");
  return table(
    "Prices",
    [
      { label: "Zone", cell: (zone) => zone },
      { label: event_id ? "Price" : "Fare", cell: (zone) => amount(zone, "amount"), numeric: true },
      ...(event_id ? [] : [{ label: "Plus per leg", cell: perLeg, numeric: true }]),
    ],
    zones,
  );
}

/** @param {Trip} trip @param {boolean} hasFareTable */
function priceForm(trip, hasFareTable) {
  const prices = new PriceFields(trip.currency, trip.prices, !trip.event_id);
  const zones = [...trip.zones, ...trip.unpriced_zones];
  const lacksDefault = trip.state === "unpriced" && trip.unpriced_zones.length === 0;
  return form(
    async (values) => {
      const all = prices.read(values).map((it, n) => ({ ...it, zone: zones[n] ?? null }));
      const use_fare_table = hasFareTable ? Boolean(values.table) : undefined;
      const kept = keepDefault(trip.prices, all);
      const body = { prices: kept, use_fare_table, waiting_room: Boolean(values.queue) };
      await write("PUT", `/catalog/trips/${trip.id}`, { ...body, if_names: trip.names_id });
      reloadPage();
    },
    prices.show(lacksDefault ? [...zones, "New zones"] : zones),
    hasFareTable &&
      checkbox("Use the route’s fare table", { name: "table", checked: trip.use_fare_table }),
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
function followButton({ id, overrides }) {
  const overlap = new OverlapConsent();
  /** @param {Record<string, string>} values */
  const submit = (values) => {
    const aspects = overrides.filter((aspect) => values[aspect]);
    const body = { aspects, if_vehicle_free: overlap.isMissing };
    return write("POST", `/catalog/trips/${id}/follow`, body).catch(overlap.ask).then(reloadPage);
  };
  return button("Follow schedule", () =>
    openDialog("Follow schedule", submitButton("Apply and notify"), submit, [
      ...overrides.map((name) =>
        checkbox(`Use the schedule's ${aspectNames([name])}`, { name, checked: true }),
      ),
      overlap.element,
    ]),
  );
}
