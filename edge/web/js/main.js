// Entry point: the route table, and the header and footer around every page.

import { currentUser, onUserChange } from "./api/session.js";
import { loadShop, shop } from "./api/shop.js";
import { selectedOrgId } from "./console/api.js";
import * as journeys from "./journeys/shop.js";
import { invitationPage } from "./orgs/invitation.js";
import { forgotPage, registerPage, resetPage, signInPage } from "./pages/auth.js";
import { bookingPage } from "./pages/booking.js";
import { bookingsPage } from "./pages/bookings.js";
import { catalogPage } from "./pages/catalog.js";
import { errorPage } from "./pages/error.js";
import { guestLinkPage, guestPage } from "./pages/guest.js";
import { profilePage } from "./pages/profile.js";
import { queuePage } from "./pages/queue.js";
import { receiptsPage } from "./pages/receipts.js";
import { showPage } from "./pages/show.js";
import { changeEmailPage, verifyPage } from "./pages/verification.js";
import { display, renderRoute, signInLink } from "./router.js";
import * as search from "./search/shop.js";
import * as seasons from "./seasons/shop.js";
import { byId, fill, h } from "./ui/dom.js";
import * as waitlist from "./waitlist/shop.js";

/** @type {import("./router.js").Route[]} */
const ROUTES = [
  ...search.routes,
  ...journeys.routes,
  ...seasons.routes,
  ...waitlist.routes,
  { path: /^\/?$/, page: catalogPage },
  { path: /^\/shows\/([\w-]+)$/, page: showPage },
  { path: /^\/queue\/([\w-]+)$/, page: queuePage, access: "user" },
  { path: /^\/bookings$/, page: bookingsPage, access: "user" },
  { path: /^\/bookings\/([\w-]+)$/, page: bookingPage, access: "user" },
  { path: /^\/receipts\/([\w-]+)$/, page: receiptsPage, access: "user" },
  { path: /^\/profile$/, page: profilePage, access: "user" },
  { path: /^\/profile\/email$/, page: changeEmailPage, access: "user" },
  { path: /^\/verify$/, page: verifyPage, access: "user" },
  { path: /^\/sign-in$/, page: signInPage, access: "guest" },
  { path: /^\/register$/, page: registerPage, access: "guest" },
  { path: /^\/guest$/, page: guestPage, access: "guest" },
  { path: /^\/guest\/([\w-]+\/\w+)$/, page: guestLinkPage },
  { path: /^\/forgot$/, page: forgotPage },
  { path: /^\/reset$/, page: resetPage },
  { path: /^\/invite$/, page: invitationPage },
  {
    path: /^\/console(\/.*)?$/,
    // Buyers do not load the console.
    page: async (context) => (await import("./console/frame.js")).consoleFrame(context),
    access: "user",
  },
];

function render() {
  /** @param {string} label @param {string} href */
  const link = (label, href) =>
    h("a", { href, "aria-current": href === location.hash && "page" }, label);
  fill(
    byId("navigation"),
    link("My bookings", "#/bookings"),
    currentUser() && selectedOrgId() && link("Console", "#/console"),
    currentUser() ? link("Profile", "#/profile") : link("Sign in", signInLink()),
  );
  renderRoute(ROUTES);
}

try {
  await loadShop();
  fill(byId("shop-name"), shop.name);
  fill(byId("time-zone"), "Times are local to each stop or venue.");
  byId("sandbox").hidden = shop.payment_provider !== "sandbox";
  addEventListener("hashchange", render);
  onUserChange(render);
  render();
} catch (error) {
  display(errorPage(error));
}
