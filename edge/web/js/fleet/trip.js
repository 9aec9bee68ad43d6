// One trip or show: how it stands, and the changes that staff can make to it.

import { checkbox, consolePage, openDialog, stats } from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { seatControl } from "../seat-control/panel.js";
import { holderLabel } from "../ui/audience.js";
import { h } from "../ui/dom.js";
import { button, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime, joined } from "../ui/format.js";
import { read, readAll, write } from "./api.js";
import { cancelButton, unrefundedPanel } from "./cancellation.js";
import { displacedPanel } from "./displaced.js";
import { isLive, LiveTrip } from "./live-trip.js";
import { OverlapConsent } from "./overlap.js";
import { offSalePanel } from "./price-review.js";
import { earlyEndButton, progressButton } from "./progress.js";
import { rebookButton } from "./rebooking.js";
import { delayButton, rescheduleButton } from "./retime.js";
import { openHallChange, openSwap } from "./swap.js";
import { lastServed, progressPanel } from "./trip-progress.js";
import { refundsPanel } from "./trip-refunds.js";
import { crewPanel, pricePanel } from "./trip-settings.js";
import { aspectNames, stateBadge, ticketCount } from "./trips.js";
import { waitingRoomPanel } from "./waiting-room.js";

/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Bus, Trip } from "./api.js" */

/** @param {ConsoleContext} context */
export async function tripPage({ id, query, signal }) {
  const trip = await read(`/catalog/trips/${id}`);
  const live = new LiveTrip(trip, signal);
  const isJourney = !trip.event_id;
  const mayEdit = isLive(trip) && may("catalog");
  const back =
    !isJourney && may("catalog")
      ? { label: "Events", href: "#/console/events" }
      : { label: "Trips", href: "#/console/trips" };
  const intro = joined(dateAndTime(trip.starts_at, trip.time_zones[0]), trip.venue);
  const [changes, ...sections] = await Promise.all([
    isLive(trip) && changeButtons(live),
    live.section(summary),
    shortcuts(trip),
    offSalePanel(trip),
    live.section(refundsPanel),
    live.section((now) => unrefundedPanel(now, query)),
    may("check_in") && live.section((now) => displacedPanel(now, may("catalog"))),
    isJourney && live.section(progressPanel),
    isLive(trip) && seatControl(trip, mayEdit, signal, () => live.refresh()),
    pricePanel(trip, mayEdit && may("pricing")),
    mayEdit && waitingRoomPanel(trip),
    isJourney && crewPanel(trip, isLive(trip) && may("fleet")),
  ]);
  return consolePage(trip.title, { back, intro, actions: [changes] }, live.warning, ...sections);
}

/**
 * They follow the trip. A button outlasts a refresh, so it reads the trip when it is pressed.
 * @param {LiveTrip} live
 */
async function changeButtons(live) {
  /** @param {Child[]} buttons */
  const toolbar = (buttons) => (buttons.some(Boolean) ? h("div", "toolbar", ...buttons) : null);
  if (!live.trip.event_id) {
    const buses = may("fleet") ? await readAll("/operator/buses") : [];
    return live.section((now) => (isLive(now) ? toolbar(journeyButtons(live, buses)) : null));
  }
  if (!may("catalog")) return null;
  const halls = await readAll("/catalog/halls");
  return toolbar([
    rescheduleButton(live.trip),
    halls.length > 0 && button("Change hall", () => openHallChange(live.trip, halls)),
    cancelButton(live),
  ]);
}

/** @param {LiveTrip} live @param {Bus[]} buses */
function journeyButtons(live, buses) {
  const { trip } = live;
  const mayEdit = may("catalog");
  const otherBuses = () => buses.filter((bus) => bus.id !== live.trip.bus_id);
  const hasArrived = trip.departed_stops > lastServed(trip);
  return [
    mayEdit && delayButton(live),
    mayEdit && progressButton(live),
    mayEdit && earlyEndButton(live),
    otherBuses().length > 0 && button("Swap vehicle", () => openSwap(live.trip, otherBuses())),
    mayEdit && trip.tickets > 0 && !hasArrived && rebookButton(trip, { all: true }),
    mayEdit && trip.state !== "departed" && followButton(live),
    mayEdit && cancelButton(live),
  ];
}

/** @param {Trip} trip */
function summary(trip) {
  const opens = dateAndTime(trip.sale_opens_at, trip.time_zones[0]);
  const start = trip.sale_state === "not_yet_open" && `The sale opens on ${opens}.`;
  const conflict = trip.vehicle_conflict ?? trip.hall_conflict;
  const elsewhere = trip.tickets - trip.shop_tickets;
  return h(
    "div",
    "stack",
    h("p", "toolbar", stateBadge(trip), h("span", "muted", start, " ", remark(trip))),
    conflict && h("p", "notice warning", `Double-booked: ${conflict}.`),
    stats([
      { label: "Tickets sold", value: ticketCount(trip) },
      ...(elsewhere > 0 ? [{ label: "Outside the shop", value: `${elsewhere}` }] : []),
      { label: "Places", value: `${trip.capacity}` },
      ...(trip.plate ? [{ label: "Vehicle", value: trip.plate }] : []),
    ]),
  );
}

/** @param {Trip} trip */
function remark({ state, cancel_reason, schedule_id, overrides }) {
  if (state === "cancelled") return cancel_reason;
  if (!schedule_id) return "";
  if (overrides.length === 0) return "Follows its schedule.";
  return `Follows its schedule, except for its ${aspectNames(overrides)}.`;
}

/** The frame removes the links that the role cannot open. @param {Trip} trip */
function shortcuts(trip) {
  const { id, state } = trip;
  /** @param {string} label @param {string} path */
  const link = (label, path) => linkButton(label, `#/console/${path}`, "secondary");
  return h(
    "div",
    "toolbar",
    ["on_sale", "departed"].includes(state) && link("Sell tickets", `counter/${id}`),
    link(`${holderLabel(trip)} list`, `passengers/${id}`),
    link("Find orders", `orders?show=${id}`),
  );
}

/** Nothing if the trip has no override that this role can drop. @param {LiveTrip} live */
function followButton(live) {
  const offered = () => live.trip.overrides.filter((it) => it !== "prices" || may("pricing"));
  const open = () => openFollow(live.trip.id, offered());
  return offered().length > 0 && button("Follow schedule", open);
}

/** @param {string} id @param {Trip["overrides"]} offered */
function openFollow(id, offered) {
  const overlap = new OverlapConsent();
  /** @param {Record<string, string>} values */
  const submit = (values) => {
    const aspects = offered.filter((aspect) => values[aspect]);
    const body = { aspects, if_vehicle_free: overlap.isMissing };
    return write("POST", `/catalog/trips/${id}/follow`, body).catch(overlap.ask).then(reloadPage);
  };
  openDialog("Follow schedule", submitButton("Apply and notify"), submit, [
    ...offered.map((name) =>
      checkbox(`Use the schedule's ${aspectNames([name])}`, { name, checked: true }),
    ),
    overlap.element,
  ]);
}
