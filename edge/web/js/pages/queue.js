// The waiting room.

import { request } from "../api/http.js";
import { advancedPlace, queuePlace } from "../api/queue.js";
import { isLinkSession, userCommand, userRequest } from "../api/session.js";
import { signInLink } from "../router.js";
import { countdown } from "../ui/countdown.js";
import { h, setText } from "../ui/dom.js";
import { confirmButton, field, form, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime, joined } from "../ui/format.js";
import { statusCard } from "../ui/layout.js";
import { polledView } from "../ui/polled-view.js";

/** @import { QueuePlace } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */

const WAITLIST_NOTICE =
  "Tickets can still become free, and they go to the buyers in this queue first. You can join the" +
  " waitlist when it is your turn, or once the show is sold out.";

/** @param {string} page */
const isWaitlist = (page) => page.split("?")[0].endsWith("/waitlist");

/** Keeps the stops and passengers of the show's own pages. @param {string} show @param {string} page */
function waitlistOf(show, page) {
  const [path, query = ""] = page.split("?");
  return `#/shows/${show}/waitlist?${path.startsWith(`#/shows/${show}`) ? query : ""}`;
}

/** @param {import("../router.js").PageContext} context */
export async function queuePage({ id, query, signal }) {
  const show = (await request("GET", `/shows/${id}`)).data;
  const next = `#${query.get("next") ?? `/shows/${id}`}`;
  // The pass would be of no use, except for an exchange.
  const mustSignIn = isLinkSession() && !next.startsWith("#/bookings/");
  if ((!show.waiting_room_active || mustSignIn) && !signal.aborted) {
    location.replace(show.waiting_room_active ? signInLink() : next);
  }
  const number = h("strong");
  const position = h("p", { class: "queue-position", role: "status" }, "Your position ", number);
  const room = { show_id: id, position, quantity: Number(query.get("quantity")) || 1, next };
  /** @type {QueuePlace | null} */
  let last = null;
  const view = await polledView(
    {
      load: async () => {
        const before = last;
        const place = (await advancedPlace(before)) ?? (await queuePlace(id));
        if (last === before) last = place;
        setText(number, place?.position.toLocaleString() ?? "");
        return place;
      },
      key: (place) => place?.status ?? "",
      isSettled: (place) => !place || ["expired", "closed"].includes(place.status),
      pauseMs: (place) => place?.poll_after_ms ?? 0,
      render: (place, context) => {
        const reload = () => {
          last = null;
          return context.reload();
        };
        return placeCard(place, room, { ...context, reload });
      },
    },
    signal,
  );
  const heading = h(
    "div",
    "centered",
    h("a", { href: `#/shows/${id}` }, show.title),
    h("p", "muted", joined(show.venue, dateAndTime(show.starts_at, show.time_zones[0]))),
  );
  const notice = isWaitlist(next) && h("p", "notice info", WAITLIST_NOTICE);
  return h("div", "container page narrow stack", heading, notice, view);
}

/**
 * @param {QueuePlace | null} place
 * @param {{show_id: string, position: HTMLElement, quantity: number, next: string}} room
 * @param {ViewContext} context
 */
function placeCard(place, { show_id, position, quantity, next }, { reload, signal }) {
  const join = joinForm(show_id, quantity, reload);
  const leave = confirmButton("Leave the queue", "If you join again, you start at the back.", () =>
    userCommand("/queue/leave", { show_id }, show_id).then(reload),
  );
  switch (place?.status) {
    case "waiting":
      return statusCard(
        "clock",
        "You are in the queue",
        "This page updates by itself. Reloading it does not lose your place.",
        position,
        leave,
      );
    case "admitted":
      return statusCard(
        "check",
        "It is your turn",
        "Choose and reserve your tickets now.",
        place.expires_at && countdown("Time to choose", place.expires_at, signal),
        linkButton("Choose seats", isWaitlist(next) ? next.replace("/waitlist", "") : next),
        isWaitlist(next) && linkButton("Join the waitlist instead", next, "secondary"),
      );
    case "sold_out":
      return statusCard(
        "ticket",
        "Sold out",
        "You keep your place, and we let you in if tickets are returned.",
        position,
        linkButton("Join the waitlist instead", waitlistOf(show_id, next), "secondary"),
        leave,
      );
    case "closed":
      return statusCard(
        "lock",
        "This sale has ended",
        "Tickets can no longer be reserved.",
        linkButton("Find other tickets", "#/"),
      );
    case "expired":
      return statusCard("clock", "Your turn has expired", "You can join the queue again.", join);
    default:
      return statusCard("ticket", "Waiting room", "Buyers are admitted in order of arrival.", join);
  }
}

/** @param {string} show_id @param {number} value @param {() => Promise<void>} reload */
function joinForm(show_id, value, reload) {
  return form(
    ({ quantity }) =>
      userRequest("POST", "/queue/join", {
        body: { show_id, quantity: Number(quantity) },
        idempotent: true,
      }).then(reload),
    field("How many tickets do you need?", {
      name: "quantity",
      type: "number",
      min: 1,
      max: 10,
      required: true,
      value,
    }),
    submitButton("Join the queue"),
  );
}
