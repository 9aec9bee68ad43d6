// The steps to a first sale, for events and for trips.

import { hasPassed } from "../api/clock.js";

/** @import { Progress } from "./progress.js" */

/**
 * @typedef {object} Step
 * @property {string} title
 * @property {string} text
 * @property {boolean} isDone
 * @property {{label: string, href: string}[]} links The first is the usual way. There are none
 *   while the step needs an earlier one.
 */

/** @param {Progress} progress @returns {Step[]} */
export function eventSteps({ hasHall, hasSold, newestEvent, nextShow }) {
  // A show that is over is no longer listed, but its sales prove that it was on sale.
  const hadShow = Boolean(nextShow || (hasSold && newestEvent));
  const eventLinks = newestEvent
    ? [{ label: "Open the event", href: `#/console/events/${newestEvent.slug}` }]
    : [];
  const sale = saleStep(hasSold && hadShow, nextShow);
  const saleStart = newestEvent?.sale_start_at;
  // Until then the counter refuses too, so its link would be a dead end.
  if (saleStart && !hasPassed(saleStart) && nextShow?.event_id === newestEvent.id) {
    sale.text = "The sale has not begun yet. To sell now, clear “Sale starts” on the event’s page.";
    sale.links = eventLinks;
  }
  return [
    {
      title: "Save your hall",
      text: "Draw its rows, tables and standing areas, or upload a seat list.",
      // A show can have a layout file instead of a saved hall.
      isDone: hasHall || hadShow,
      links: [
        { label: "Draw hall", href: "#/console/halls/new" },
        { label: "Upload a seat list", href: "#/console/halls" },
      ],
    },
    {
      title: "Create an event",
      text: "An event is a play, concert or film. It has a show for each date.",
      isDone: Boolean(newestEvent),
      links: [{ label: "Add event", href: "#/console/events/_new" }],
    },
    {
      title: "Put a show on sale",
      text:
        newestEvent?.status === "draft"
          ? "Your event is a draft. Set its status to Published, and press “Add show” for each date."
          : "On the event’s page, press “Add show”. Choose the date, the hall and the prices.",
      isDone: hadShow,
      links: eventLinks,
    },
    sale,
  ];
}

/** @param {Progress} progress @returns {Step[]} */
export function tripSteps({ hasVehicle, hasRoute, hasSold, nextTrip }) {
  // A trip that is over is no longer listed, but its sales prove that it was on sale.
  const hadTrip = Boolean(nextTrip || (hasSold && hasRoute));
  const tripLinks = [
    { label: "Add single trip", href: "#/console/trips/new" },
    { label: "Add schedule", href: "#/console/schedules/new" },
  ];
  return [
    {
      title: "Add a vehicle",
      text: "Its seating plan is what buyers choose their seats from.",
      // An imported or published trip brings its own seats and stops.
      isDone: hasVehicle || hadTrip,
      links: [{ label: "Add vehicle", href: "#/console/fleet/new" }],
    },
    {
      title: "Add a route",
      text: "A route lists the stops, and the minutes between them.",
      isDone: hasRoute || hadTrip,
      links: [{ label: "Add route", href: "#/console/routes/new" }],
    },
    {
      title: "Put a trip on sale",
      text: "Choose the day, the time and the fare. A schedule repeats a trip every week.",
      isDone: hadTrip,
      links: hasVehicle && hasRoute ? tripLinks : [],
    },
    saleStep(hasSold && hadTrip, nextTrip),
  ];
}

/** @param {boolean} isDone @param {{show_id: string} | undefined} next @returns {Step} */
function saleStep(isDone, next) {
  return {
    title: "Sell a ticket",
    text: "Sell one at the counter, or send buyers to its page in the shop.",
    isDone,
    links: next
      ? [
          { label: "Sell at the counter", href: `#/console/counter/${next.show_id}` },
          { label: "Open the buyers’ page", href: `#/shows/${next.show_id}` },
        ]
      : [],
  };
}
