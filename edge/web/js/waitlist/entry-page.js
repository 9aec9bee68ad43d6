// One waitlist entry: its position, then its offer.

import { cancelUnpaid } from "../after-sale/shown-refund.js";
import { userCommand, userRequest } from "../api/session.js";
import { chooseAgainLink } from "../checkout/choose-again.js";
import { countdown } from "../ui/countdown.js";
import { h, setText } from "../ui/dom.js";
import { confirmButton, linkButton } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { backLink, statusCard } from "../ui/layout.js";
import { polledView } from "../ui/polled-view.js";
import { seatList } from "../ui/seats.js";
import { partyOf, placeOf, stageOf } from "./entry.js";

/** @import { ViewContext } from "../ui/polled-view.js" */
/** @import { Entry, Offer } from "./entry.js" */

/** @param {import("../router.js").PageContext} context */
export async function entryPage({ id, signal }) {
  const number = h("strong", {}, "–");
  const position = h("p", { class: "queue-position", role: "status" }, "Your position ", number);
  const view = await polledView(
    {
      load: async () => {
        const entry = (await userRequest("GET", `/waitlist/${id}`)).data;
        if (entry.position) setText(number, entry.position.toLocaleString());
        return entry;
      },
      key: (entry) => joined(stageOf(entry), entry.offer?.expires_at),
      isSettled: (entry) => !["waiting", "offered"].includes(stageOf(entry)),
      render: (entry, context) => entryCard(entry, position, context),
    },
    signal,
  );
  return h("div", "container page narrow stack", backLink("My waitlists", "#/waitlist"), view);
}

/** @param {Entry} entry @param {HTMLElement} position @param {ViewContext} context */
function entryCard(entry, position, context) {
  const { offer } = entry;
  const trip = summary(entry);
  const search = linkButton("Find other tickets", "#/");
  const again = () =>
    chooseAgainLink("Check availability", [entry], entry.passengers, entry.time_zone);
  switch (stageOf(entry)) {
    case "waiting":
      return waitingCard(entry, position, context);
    case "offered":
      return offerCard(entry, /** @type {Offer} */ (offer), context);
    case "booked": {
      const link = linkButton("View booking", `#/bookings/${offer?.booking_id}`);
      return statusCard("check", "You have your tickets", "The wait is over.", trip, link);
    }
    case "expired":
      return statusCard(
        "clock",
        "The offer has expired",
        "It was not paid in time.",
        trip,
        again(),
      );
    case "cancelled":
      return statusCard(
        "ticket",
        "The offer was cancelled",
        "Its tickets were released.",
        trip,
        again(),
      );
    case "left":
      return statusCard(
        "ticket",
        "You have left the waitlist",
        "Nothing was charged.",
        trip,
        again(),
      );
    default: {
      const text = entry.end_reason
        ? `We could not offer you tickets: ${entry.end_reason}.`
        : "Your entry has ended. We have sent you an e-mail about it.";
      return statusCard("lock", "You are no longer on the waitlist", text, trip, search);
    }
  }
}

/** @param {Entry} entry @param {HTMLElement} position @param {ViewContext} context */
function waitingCard(entry, position, { reload }) {
  const rule = "A party behind you can be served first if the free tickets do not fit yours.";
  return statusCard(
    "clock",
    "You are on the waitlist",
    "We e-mail you when we have reserved tickets for you. You can close this page.",
    position,
    summary(entry),
    h("small", "muted", rule),
    confirmButton("Leave the waitlist", "If you join again, you start at the back.", () =>
      userCommand(`/waitlist/${entry.id}/leave`).then(reload),
    ),
  );
}

/** @param {Entry} entry @param {Offer} offer @param {ViewContext} context */
function offerCard(entry, offer, { reload, signal }) {
  return statusCard(
    "check",
    "Tickets are waiting for you",
    "We have reserved them in your name. Pay in time to keep them.",
    countdown("Time to pay", offer.expires_at, signal),
    summary(entry),
    linkButton("Review and pay", `#/bookings/${offer.booking_id}`),
    confirmButton("Decline the offer", "The tickets go to the next party on the waitlist.", () =>
      cancelUnpaid(offer.booking_id).then(reload),
    ),
  );
}

/** @param {Entry} entry */
function summary(entry) {
  const { offer } = entry;
  const facts = [
    [entry.event_id ? "Event" : "Trip", entry.title],
    [entry.event_id ? "Venue" : "Route", placeOf(entry)],
    [entry.event_id ? "Starts" : "Departs", dateAndTime(entry.departs_at, entry.time_zone)],
    ["Tickets", partyOf(entry)],
    ["Seats", offer && seatList(offer)],
    ["Total", offer && money(offer.amount, offer.currency)],
  ];
  const rows = facts.map(
    ([term, value]) => value && h("div", {}, h("dt", {}, term), h("dd", {}, value)),
  );
  return h("dl", "waitlist-facts", ...rows);
}
