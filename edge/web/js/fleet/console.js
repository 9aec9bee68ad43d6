// The console's pages for trips, schedules, vehicles and events.

import { busPage, busesPage } from "./buses.js";
import { eventPage, eventsPage } from "./events.js";
import { faresPage } from "./fares.js";
import { importPage, importsPage } from "./imports.js";
import { routePage, routesPage } from "./routes.js";
import { schedulePage, schedulesPage } from "./schedules.js";
import { tripPage } from "./trip.js";
import { newTripPage, tripsPage } from "./trips.js";

/** @type {import("../console/frame.js").Section[]} */
export const tripSections = [
  {
    label: "Trips",
    path: "/trips",
    permission: "view",
    routes: [
      { path: /^\/trips$/, page: tripsPage },
      { path: /^\/trips\/new$/, page: newTripPage, permission: "catalog" },
      { path: /^\/trips\/([\w-]+)$/, page: tripPage },
    ],
  },
  {
    label: "Timetable",
    path: "/schedules",
    permission: "catalog",
    routes: [
      { path: /^\/schedules$/, page: schedulesPage },
      { path: /^\/schedules\/([\w-]+)$/, page: schedulePage },
      { path: /^\/routes$/, page: routesPage },
      { path: /^\/routes\/([\w-]+)$/, page: routePage },
      { path: /^\/routes\/([\w-]+)\/fares$/, page: faresPage, permission: "pricing" },
      { path: /^\/imports$/, page: importsPage },
      { path: /^\/imports\/([\w-]+)$/, page: importPage },
    ],
  },
  {
    label: "Fleet",
    path: "/fleet",
    permission: "fleet",
    routes: [
      { path: /^\/fleet$/, page: busesPage },
      { path: /^\/fleet\/([\w-]+)$/, page: busPage },
    ],
  },
];

/** @type {import("../console/frame.js").Section[]} */
export const eventSections = [
  {
    label: "Events",
    path: "/events",
    permission: "catalog",
    routes: [
      { path: /^\/events$/, page: eventsPage },
      { path: /^\/events\/([\w-]+)$/, page: eventPage },
    ],
  },
];
