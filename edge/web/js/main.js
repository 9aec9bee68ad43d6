// Entry point: the route table, and the header and footer around every page.

import { REPLAY_EVENT } from "./api/intents.js";
import { currentUser, onUserChange, selectedOrgId } from "./api/session.js";
import { loadShop, shop } from "./api/shop.js";
import { errorPage } from "./pages/error.js";
import { display, renderAgain, renderRoute, signInLink } from "./router.js";
import { watchShownAgain } from "./shown-again.js";
import { byId, fill, h } from "./ui/dom.js";
import { button } from "./ui/form.js";
import { STYLESHEETS } from "./ui/styles.js";

/** @type {import("./router.js").Route[]} */
const ROUTES = [
  {
    path: /^\/?$/,
    load: async () => (await import("./pages/catalog.js")).catalogPage,
    styles: ["catalog", "search"],
  },
  {
    path: /^\/search$/,
    load: async () => (await import("./search/results.js")).resultsPage,
    styles: ["catalog", "search"],
  },
  {
    path: /^\/journey$/,
    load: async () => (await import("./journeys/page.js")).journeyPage,
    styles: ["show", "journeys"],
  },
  {
    path: /^\/seasons\/([\w-]+)$/,
    load: async () => (await import("./seasons/page.js")).seasonPage,
    styles: ["show"],
  },
  {
    path: /^\/shows\/([\w-]+)$/,
    load: async () => (await import("./pages/show.js")).showPage,
    styles: ["show"],
  },
  {
    path: /^\/shows\/([\w-]+)\/waitlist$/,
    load: async () => (await import("./waitlist/join-page.js")).joinPage,
    styles: ["show", "waitlist"],
    access: "user",
  },
  {
    path: /^\/waitlist$/,
    load: async () => (await import("./waitlist/list-page.js")).listPage,
    styles: ["catalog"],
    access: "user",
  },
  {
    path: /^\/waitlist\/([\w-]+)$/,
    load: async () => (await import("./waitlist/entry-page.js")).entryPage,
    styles: ["checkout", "waitlist"],
    access: "user",
  },
  {
    path: /^\/queue\/([\w-]+)$/,
    load: async () => (await import("./pages/queue.js")).queuePage,
    styles: ["checkout"],
    access: "user",
  },
  {
    path: /^\/bookings$/,
    load: async () => (await import("./pages/bookings.js")).bookingsPage,
    styles: ["catalog"],
    access: "user",
  },
  {
    path: /^\/bookings\/([\w-]+)$/,
    load: async () => (await import("./pages/booking.js")).bookingPage,
    styles: ["show", "checkout", "console", "after-sale"],
    access: "user",
  },
  {
    path: /^\/receipts\/([\w-]+)$/,
    load: async () => (await import("./pages/receipts.js")).receiptsPage,
    styles: ["checkout"],
    access: "user",
  },
  {
    path: /^\/profile$/,
    load: async () => (await import("./pages/profile.js")).profilePage,
    access: "user",
  },
  {
    path: /^\/profile\/email$/,
    load: async () => (await import("./pages/verification.js")).changeEmailPage,
    access: "user",
  },
  {
    path: /^\/verify$/,
    load: async () => (await import("./pages/verification.js")).verifyPage,
    access: "user",
  },
  {
    path: /^\/sign-in$/,
    load: async () => (await import("./pages/auth.js")).signInPage,
    access: "guest",
  },
  {
    path: /^\/register$/,
    load: async () => (await import("./pages/auth.js")).registerPage,
    access: "guest",
  },
  {
    path: /^\/guest$/,
    load: async () => (await import("./pages/guest.js")).guestPage,
    access: "guest",
  },
  {
    path: /^\/guest\/([\w-]+\/\w+)$/,
    load: async () => (await import("./pages/guest.js")).guestLinkPage,
  },
  { path: /^\/forgot$/, load: async () => (await import("./pages/auth.js")).forgotPage },
  { path: /^\/reset$/, load: async () => (await import("./pages/auth.js")).resetPage },
  { path: /^\/invite$/, load: async () => (await import("./orgs/invitation.js")).invitationPage },
  {
    path: /^\/console(\/.*)?$/,
    load: async () => (await import("./console/frame.js")).consoleFrame,
    styles: STYLESHEETS,
    access: "user",
  },
];

function render() {
  /** @param {string} label @param {string} href */
  const link = (label, href) =>
    h("a", { href, "aria-current": href === location.hash && "page" }, label);
  const signIn = link("Sign in", signInLink());
  // The page may have put choices into its address since it was rendered.
  signIn.addEventListener("click", () => (signIn.href = signInLink()));
  fill(
    byId("navigation"),
    link("My bookings", "#/bookings"),
    currentUser() && selectedOrgId() && link("Console", "#/console"),
    currentUser() ? link("Profile", "#/profile") : signIn,
  );
  renderRoute(ROUTES);
}

/** A press had no effect of its own, which the page alone would not show. */
function announceReplay() {
  const text = "This had already gone through at your earlier attempt. It was not done twice.";
  const close = button("Close", () => fill(byId("replay")));
  fill(byId("replay"), h("div", "notice info spread", text, close));
}

/** The notice is about the last press, so it ends when the user goes on. @param {Event} event */
function endReplayNotice({ target }) {
  const control = target instanceof Element && target.closest("a[href], button");
  // A dialog with the result covers the notice until it is closed.
  if (control && !control.closest("dialog")) fill(byId("replay"));
}

try {
  await loadShop();
  fill(byId("shop-name"), shop.name);
  fill(byId("time-zone"), "Times are local to each stop or venue.");
  byId("sandbox").hidden = shop.payment_provider !== "sandbox";
  addEventListener("hashchange", render);
  onUserChange(render);
  watchShownAgain(() => renderAgain(ROUTES));
  addEventListener(REPLAY_EVENT, announceReplay);
  addEventListener("submit", () => fill(byId("replay")));
  addEventListener("click", endReplayNotice);
  render();
} catch (error) {
  display(errorPage(error));
}
