// The form that puts a party on a show's waitlist.

import { ApiError, request } from "../api/http.js";
import { queueLink, queuePlace } from "../api/queue.js";
import { currentUser, forgetChange, userRequest } from "../api/session.js";
import {
  MAX_PASSENGERS,
  PASSENGER_LABELS,
  offeredTypes,
  passengersIn,
  passengersOf,
} from "../checkout/passengers.js";
import { keepInUrl, signInLink } from "../router.js";
import { Availability } from "../show/availability.js";
import {
  keepLegsInUrl,
  linkedLegs,
  outdatedStopsNotice,
  scheduleLine,
  stopPicker,
} from "../show/stops.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, labelled, linkButton, submitButton, valuesOf } from "../ui/form.js";
import { joined } from "../ui/format.js";
import { backLink, statusCard } from "../ui/layout.js";

/** @import { Input } from "#api" */
/** @import { Passenger } from "../api/types.js" */
/** @import { Entry } from "./entry.js" */

/** In the URL, where an empty value would stand for no choice. */
const ANY_ZONE = "*";
const STEPS = [
  "When tickets become free, we reserve them for the first party that they fit.",
  "You get an e-mail with the price and the time by which to pay.",
  "Joining is free, and you can leave at any time.",
];

/** @param {import("../router.js").PageContext} context */
export async function joinPage({ id, query, signal }) {
  const show = (await request("GET", `/shows/${id}`)).data;
  if (currentUser()?.is_guest) return accountNeededPage(show);
  const { legs, isOutdated } = linkedLegs(show, query);
  const [availability, mine] = await Promise.all([
    Availability.load(show, legs),
    userRequest("GET", "/waitlist"),
  ]);
  const open = /** @type {Entry[]} */ (mine.data).find(
    ({ show_id, status }) => show_id === id && ["joining", "waiting"].includes(status),
  );
  keepLegsInUrl(availability, { isOutdated, signal });
  if (open) forgetChange("/waitlist", id);
  if (open && !signal.aborted) location.replace(`#/waitlist/${open.id}`);
  return h(
    "div",
    "container page narrow stack",
    backLink(show.title, `#/shows/${id}`),
    h("div", {}, h("h1", {}, "Join the waitlist"), scheduleLine(availability)),
    isOutdated && !show.event_id && outdatedStopsNotice(availability),
    !show.event_id && show.stops.length > 2 && stopPicker(availability),
    h("div", "card", joinForm(availability, query)),
  );
}

/** @param {import("../api/types.js").Show} show */
function accountNeededPage({ id, title }) {
  const text =
    "You are booking as a guest. Your tickets stay valid when you sign in, and My bookings " +
    "links to them.";
  const signIn = linkButton("Sign in or create an account", signInLink());
  return h(
    "div",
    "container page narrow stack",
    backLink(title, `#/shows/${id}`),
    statusCard("ticket", "The waitlist needs an account", text, signIn),
  );
}

/** @param {Availability} availability @param {URLSearchParams} query */
function joinForm(availability, query) {
  const linked = passengersOf(query);
  /** @type {Passenger[]} */
  const party = linked.length ? linked : ["adult"];
  const types = offeredTypes(availability.fares, party);
  const counts = types.map((name) =>
    field(types.length > 1 ? `${PASSENGER_LABELS[name]} tickets` : "Number of tickets", {
      name,
      type: "number",
      min: types.length > 1 ? 0 : 1,
      max: MAX_PASSENGERS,
      required: true,
      value: `${party.filter((type) => type === name).length}`,
    }),
  );
  const together = h("input", {
    type: "checkbox",
    name: "adjacent",
    checked: query.has("adjacent"),
  });
  const element = form(
    (values) => {
      const passengers = passengersIn(values);
      if (!passengers.length)
        throw new FormError("Choose at least one ticket.", { field: "adult" });
      return join(availability, {
        passengers,
        zone: values.zone || null,
        adjacent: together.checked,
      });
    },
    h("div", "waitlist-party", ...counts),
    zoneField(availability, query.get("zone")),
    availability.map.seats.length > 0 &&
      h("label", "checkbox", together, "Only seats next to each other"),
    h("ul", "waitlist-steps muted", ...STEPS.map((step) => h("li", {}, step))),
    submitButton("Join the waitlist"),
  );
  // The entries then outlast a reload and the waiting room.
  element.addEventListener("input", () => {
    const values = valuesOf(element);
    const adjacent = together.checked ? "1" : "";
    keepInUrl({ passengers: passengersIn(values).join(), zone: values.zone || ANY_ZONE, adjacent });
  });
  return element;
}

/** @param {Availability} availability @param {string | null} linked */
function zoneField(availability, linked) {
  const [zones, { totals }] = [availability.zonesForSale, availability.map];
  const numbered = availability.map.zones.filter((zone) => !zone.general_admission);
  const offersAny = numbered.length > 1 && numbered.every((zone) => zones.includes(zone));
  const soldOut = zones.find((zone) => zone.totals.free === 0 && totals.free > 0);
  const select = h("select", { name: "zone" });
  availability.subscribe(() => {
    const chosen = select.options.length ? select.value : (linked ?? soldOut?.name);
    const options = zones.map(({ name }) =>
      h(
        "option",
        { value: zones.length > 1 ? name : "", selected: name === chosen },
        joined(name, availability.priceText(name)),
      ),
    );
    fill(select, offersAny && h("option", { value: "" }, "Any numbered seat"), ...options);
  });
  return labelled(
    "Category",
    select,
    "Today's adult prices. The price is set when we make the offer.",
  );
}

/** @param {Availability} availability @param {Omit<Input<"WaitlistRequest">, "show_id">} party */
async function join({ show, legs, namesId }, party) {
  const pass = show.waiting_room_active && (await queuePlace(show.id))?.queue_token;
  const body = { show_id: show.id, if_names: namesId, ...legs, ...party };
  /** @type {Record<string, string>} */
  const headers = pass ? { "Queue-Token": pass } : {};
  try {
    const { data } = await userRequest("POST", "/waitlist", {
      body,
      headers,
      subject: show.id,
    });
    location.replace(`#/waitlist/${data.id}`);
  } catch (error) {
    if (!(error instanceof ApiError && error.code === "QUEUE_REQUIRED")) throw error;
    location.assign(queueLink(show.id, party.passengers.length));
  }
}
