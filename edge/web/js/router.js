// Hash routing. A page's signal is aborted when the page is replaced.

import { sleep } from "./api/clock.js";
import { ApiError, hasCode } from "./api/http.js";
import { currentUser } from "./api/session.js";
import { shop } from "./api/shop.js";
import { errorPage, notFoundPage, otherAccountPage } from "./pages/error.js";
import { forgetEdits, isInUse, replaceInPlace } from "./shown-again.js";
import { byId, fill, focusHeading } from "./ui/dom.js";
import { loadStylesheet } from "./ui/styles.js";

/** @typedef {{id: string, query: URLSearchParams, signal: AbortSignal}} PageContext */
/** @typedef {(context: PageContext) => HTMLElement | Promise<HTMLElement>} Page */
/**
 * @typedef {object} Route
 * @property {RegExp} path Its first group is the page's `id`.
 * @property {() => Promise<Page>} load Imports the page when it is first opened.
 * @property {readonly import("./ui/styles.js").Stylesheet[]} [styles]
 * @property {"user" | "guest"} [access]
 */

/** Together they outlast the shop's caches. */
const RENDER_ATTEMPTS = 10;
const RENDER_RETRY_MS = 400;
/** These are on the way to the page in their parameter `next`. */
const SIGN_IN_PAGES = ["/sign-in", "/register", "/guest", "/forgot", "/reset"];

let controller = new AbortController();
let shownHash = location.hash;
let hasUnsavedChanges = () => false;

/** @param {Route[]} routes */
export async function renderRoute(routes) {
  if (currentUser() && !mayLeave()) return history.pushState(null, "", shownHash);
  [shownHash, hasUnsavedChanges] = [location.hash, () => false];
  controller.abort();
  controller = new AbortController();
  const { signal } = controller;
  const { query } = parseLocation();
  const route = currentRoute(routes);
  if (!route) return display(notFoundPage());
  if (route.access === "user" && !currentUser()) return location.replace(signInLink());
  if (route.access === "guest" && currentUser() && !currentUser()?.is_guest) {
    return location.replace(`#${query.get("next") ?? "/"}`);
  }
  byId("page").setAttribute("aria-busy", "true");
  let content;
  try {
    content = await build(route, signal);
  } catch (error) {
    const isForOthers = route.access === "user" && hasCode(error, "NOT_FOUND");
    content = isForOthers ? otherAccountPage() : errorPage(error);
  }
  if (!signal.aborted) display(content);
}

/**
 * Brings the present page up to date. It stays as it is if that fails, or if the user is using it.
 * @param {Route[]} routes
 */
export async function renderAgain(routes) {
  const route = currentRoute(routes);
  if (!route || isInUse() || byId("page").hasAttribute("aria-busy")) return;
  const [shown, next] = [controller, new AbortController()];
  const content = await build(route, next.signal).catch(() => null);
  if (!content || shown.signal.aborted || isInUse()) return next.abort();
  shown.abort();
  controller = next;
  replaceInPlace(content);
}

/** @param {Route[]} routes */
function currentRoute(routes) {
  return routes.find((route) => route.path.test(parseLocation().path));
}

/** @param {Route} route @param {AbortSignal} signal */
async function build(route, signal) {
  const { path, query } = parseLocation();
  const page = await loadPage(route);
  signal.throwIfAborted();
  return render(page, { id: route.path.exec(path)?.[1] ?? "", query, signal });
}

/**
 * Just after an update of a trip, a page's reads can be from before and after it.
 * @param {Page} page
 * @param {PageContext} context
 */
async function render(page, context) {
  for (let attempt = 1; ; attempt++) {
    const own = new AbortController();
    context.signal.addEventListener("abort", () => own.abort());
    try {
      return await page({ ...context, signal: own.signal });
    } catch (error) {
      own.abort();
      if (!hasCode(error, "NAMES_CHANGED") || attempt === RENDER_ATTEMPTS) throw error;
      await sleep(RENDER_RETRY_MS);
      context.signal.throwIfAborted();
    }
  }
}

/** @param {Route} route */
async function loadPage({ load, styles = [] }) {
  try {
    const [page] = await Promise.all([load(), ...styles.map(loadStylesheet)]);
    return page;
  } catch (error) {
    // Browsers remember a failed import, so the error page's button reloads the document.
    console.error(error);
    throw new ApiError({ code: "NETWORK" });
  }
}

/**
 * Makes the current page ask before it is left with unsaved changes.
 * @param {AbortSignal} signal
 * @param {() => boolean} hasChanges
 */
export function confirmLeaving(signal, hasChanges) {
  if (signal.aborted) return;
  hasUnsavedChanges = hasChanges;
  addEventListener("beforeunload", (event) => hasChanges() && event.preventDefault(), { signal });
}

/** Asks if the current page has unsaved changes, and does not ask again after a yes. */
export function mayLeave() {
  if (hasUnsavedChanges() && !confirm("Leave this page and discard your changes?")) return false;
  hasUnsavedChanges = () => false;
  return true;
}

/** Gives the current page another address without rendering it again. @param {string} hash */
export function renameLocation(hash) {
  history.replaceState(null, "", (shownHash = hash));
}

/**
 * The present address with other parameters. An empty value removes its parameter.
 * @param {Record<string, string>} changes
 */
export function linkWith(changes) {
  const { path, query } = parseLocation();
  for (const [name, value] of Object.entries(changes)) {
    if (value) query.set(name, value);
    else query.delete(name);
  }
  return query.size > 0 ? `#${path}?${query}` : `#${path}`;
}

/**
 * Puts a choice on the page into its address, for a reload, Back and a second tab.
 * @param {Record<string, string>} changes
 */
export function keepInUrl(changes) {
  renameLocation(linkWith(changes));
}

export function reloadPage() {
  dispatchEvent(new HashChangeEvent("hashchange"));
}

/** @param {HTMLElement} content */
export function display(content) {
  fill(byId("page"), content);
  byId("page").removeAttribute("aria-busy");
  forgetEdits();
  scrollTo(0, 0);
  announcePage(content);
}

/**
 * Names the tab after the page's heading and moves the focus there.
 * @param {HTMLElement} page
 */
export function announcePage(page) {
  document.title = `${page.querySelector("h1")?.textContent} · ${shop.name}`;
  focusHeading(page);
}

/** A link to the sign-in page that leads back to the current page. */
export function signInLink() {
  const { path, query } = parseLocation();
  const next = SIGN_IN_PAGES.includes(path) ? (query.get("next") ?? "/") : location.hash.slice(1);
  return `#/sign-in?${new URLSearchParams({ next })}`;
}

function parseLocation() {
  const [path, ...query] = location.hash.slice(1).split("?");
  return { path, query: new URLSearchParams(query.join("?")) };
}
