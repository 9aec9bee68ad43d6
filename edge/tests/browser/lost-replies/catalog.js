// The forms for vehicles, routes, schedules, uploads, halls, events and seasons.

import { HALL, PRICES, inHours } from "../seller.js";
import { eventually } from "../shop.js";

const [SOON] = inHours(72);
const HALL_FILE = { name: "hall.csv", mimeType: "text/csv", buffer: Buffer.from(HALL) };
const FEED_DAYS = { from: "2026-06-01", days: 1, shift_to: SOON };

/** Counts the rows of a list. */
const lengthOf = (seller, path) => async () => (await seller.api(path)).length;

/** The fields of a new trip or schedule, with a vehicle and a route of its own. */
async function runFields(seller) {
  const [route, bus] = [await seller.route(), await seller.bus()];
  return { Route: route.id, Vehicle: bus.id, "Departure time": "08:00", "Fare (EUR)": "20" };
}

/** The rows for the refund policy in the form of a schedule or an event. */
function policyRows(route, submit, make) {
  const arrange = (steps, hasPolicy) => async (seller) => {
    const { path, page } = await make(seller);
    if (hasPolicy) await seller.put(`${path}/refund-policy`, { refundable: false });
    return { page, steps };
  };
  return [
    { route: `PUT ${route}`, arrange: arrange([{ "Exchange fee": "1" }], false), submit },
    { route: `DELETE ${route}`, arrange: arrange([{ "default policy": true }], true), submit },
  ];
}

async function schedulePage(seller) {
  const { id } = await seller.schedule();
  return { path: `/operator/schedules/${id}`, page: `/console/schedules/${id}` };
}

async function eventPage(seller) {
  const { slug } = await seller.event();
  return { path: `/catalog/events/${slug}`, page: `/console/events/${slug}` };
}

export const CATALOG_ROWS = [
  {
    route: "POST /operator/buses",
    arrange: (seller) => ({ page: "/console/fleet/new", steps: [{ Plate: seller.name("bus") }] }),
    submit: "Save vehicle",
  },
  {
    route: "PUT /operator/buses/{id}",
    arrange: async (seller) => ({
      page: `/console/fleet/${(await seller.bus()).id}`,
      steps: [{ "Name (optional)": "Blue" }],
    }),
    submit: "Save vehicle",
  },
  {
    route: "DELETE /operator/buses/{id}",
    arrange: async (seller) => ({
      page: `/console/fleet/${(await seller.bus()).id}`,
      steps: ["Delete vehicle"],
    }),
    submit: "Yes, delete vehicle",
  },
  {
    route: "POST /operator/routes",
    arrange: (seller) => ({
      page: "/console/routes/new",
      steps: [{ "Route name": "New", "Stop 1": "Ash", "Stop 2": "Elm", "Arrives after": "9" }],
      effects: lengthOf(seller, "/operator/routes?per_page=100"),
    }),
    submit: "Save route",
    reload: true,
  },
  {
    route: "PUT /operator/routes/{id}",
    arrange: async (seller) => ({
      page: `/console/routes/${(await seller.route()).id}`,
      steps: [{ "Route name": "Renamed" }],
    }),
    submit: "Save route",
  },
  {
    route: "DELETE /operator/routes/{id}",
    arrange: async (seller) => ({
      page: `/console/routes/${(await seller.route()).id}`,
      steps: ["Delete route"],
    }),
    submit: "Yes, delete route",
  },
  {
    route: "PUT /operator/routes/{id}/fares",
    arrange: async (seller) => ({
      page: `/console/routes/${(await seller.route()).id}/fares`,
      steps: [{ "To stop": "5" }],
    }),
    submit: "Save fares",
  },
  {
    route: "POST /operator/schedules",
    arrange: async (seller) => ({
      page: "/console/schedules/new",
      steps: [{ ...(await runFields(seller)), "First day": SOON, "Last day": SOON }],
      effects: lengthOf(seller, "/operator/schedules"),
    }),
    submit: "Publish schedule",
  },
  {
    route: "PUT /operator/schedules/{id}",
    arrange: async (seller) => ({
      ...(await schedulePage(seller)),
      steps: [{ "Departure time": "09:00" }],
    }),
    submit: "Save schedule",
  },
  {
    route: "DELETE /operator/schedules/{id}",
    arrange: async (seller) => ({ ...(await schedulePage(seller)), steps: ["Delete schedule"] }),
    submit: "Yes, delete schedule",
  },
  ...policyRows("/operator/schedules/{id}/refund-policy", "Save schedule", schedulePage),
  {
    route: "POST /catalog/trips",
    arrange: async (seller) => ({
      page: "/console/trips/new",
      steps: [{ ...(await runFields(seller)), Day: SOON }],
    }),
    submit: "Put on sale",
  },
  {
    route: "POST /operator/imports",
    arrange: async (seller) => ({
      page: "/console/imports",
      steps: [{ "GTFS zip file": await seller.feed() }],
      effects: lengthOf(seller, "/operator/imports"),
    }),
    submit: "Upload",
    reload: true,
  },
  {
    route: "POST /operator/imports/{id}/preview",
    async arrange(seller) {
      const [{ id }, bus] = [await seller.upload(), await seller.bus()];
      const days = { "First day": FEED_DAYS.from, "Number of days": "1", "Move to": SOON };
      return {
        page: `/console/imports/${id}`,
        steps: [{ ...days, Vehicle: bus.id, "Fare (EUR)": "20" }],
        effects: async () => (await seller.api(`/operator/imports/${id}`)).state === "previewed",
      };
    },
    submit: "Preview changes",
  },
  {
    route: "POST /operator/imports/{id}/apply",
    async arrange(seller) {
      const [{ id }, bus] = [await seller.upload(), await seller.bus()];
      const path = `/operator/imports/${id}`;
      await seller.api(`${path}/preview`, { ...FEED_DAYS, bus_id: bus.id, prices: PRICES });
      await eventually("the preview", async () => (await seller.api(path)).state === "previewed");
      return { page: `/console/imports/${id}` };
    },
    submit: "Apply changes",
  },
  {
    route: "POST /catalog/halls",
    arrange: (seller) => ({
      page: "/console/halls",
      steps: ["Upload hall", { "Hall name": seller.name("hall"), "Layout file": HALL_FILE }],
    }),
    submit: "Save hall",
  },
  {
    route: "PUT /catalog/halls/{id}",
    arrange: async (seller) => ({
      page: `/console/halls/${(await seller.hall()).id}`,
      steps: ["Rename", { "Hall name": "Renamed" }],
    }),
    submit: "Save name",
  },
  {
    route: "DELETE /catalog/halls/{id}",
    arrange: async (seller) => ({
      page: `/console/halls/${(await seller.hall()).id}`,
      steps: ["Delete hall"],
    }),
    submit: "Yes, delete hall",
  },
  {
    route: "POST /catalog/events",
    arrange: () => ({ page: "/console/events/_new", steps: [{ "Event name": "Recital" }] }),
    submit: "Save event",
  },
  {
    route: "PUT /catalog/events/{slug}",
    async arrange(seller) {
      const { path, page } = await eventPage(seller);
      await seller.put(path, { sale_start_at: `${SOON}T10:00:00Z` });
      // The form sends the present time in place of a start that was cleared.
      return { page, steps: [{ "Sale starts": "" }] };
    },
    submit: "Save event",
  },
  {
    route: "DELETE /catalog/events/{slug}",
    arrange: async (seller) => ({ ...(await eventPage(seller)), steps: ["Delete event"] }),
    submit: "Yes, delete event",
  },
  ...policyRows("/catalog/events/{slug}/refund-policy", "Save event", eventPage),
  {
    route: "POST /catalog/events/{slug}/shows",
    async arrange(seller) {
      const [event, hall] = [await seller.event(), await seller.hall()];
      return {
        page: `/console/events/${event.slug}`,
        steps: ["Add show", { Start: `${SOON}T20:00`, Hall: hall.id, "Fare (EUR)": "20" }],
        effects: lengthOf(seller, `/catalog/trips?event_id=${event.id}`),
      };
    },
    submit: "Put on sale",
    reload: true,
  },
  {
    route: "POST /catalog/seasons",
    async arrange(seller) {
      const { route_id, title } = await seller.trip();
      await seller.trip({ hours: 25, route_id });
      const chooseDates = async ({ page }) => {
        for (const index of [0, 1]) await page.getByLabel(title).nth(index).check();
      };
      return {
        page: `/console/seasons/new?${new URLSearchParams({ q: title })}`,
        steps: [chooseDates, { Title: "Commuter", "all dates": "30" }],
      };
    },
    submit: "Put on sale",
  },
  {
    route: "DELETE /catalog/seasons/{id}",
    arrange: (seller) =>
      seller.season().then(() => ({ page: "/console/seasons", steps: ["Delete season"] })),
    submit: "Yes, delete season",
  },
];
