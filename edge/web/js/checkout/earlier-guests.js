// The reservations that a guest has made on this device before the present session began.

import { currentUser } from "../api/session.js";
import { earlierGuests, switchSession } from "../api/switch-session.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { timeOfDay } from "../ui/format.js";
import { formPage } from "../ui/layout.js";

/** A link to each of them. */
export function earlierGuestNotices() {
  return earlierGuests().flatMap(({ session, reservations }) =>
    reservations.map(({ id, title, expires_at }) =>
      h(
        "p",
        "notice info",
        `Reserved as the guest ${session.user.email} until ${timeOfDay(expires_at)}: `,
        h("a", { href: `#/bookings/${id}` }, title),
      ),
    ),
  );
}

/**
 * The way back to such a reservation, or null for any other booking. It asks first, because all
 * tabs share one session.
 * @param {string} id
 */
export function earlierGuestPage(id) {
  const guest = earlierGuests().find(({ reservations }) => reservations.some((it) => it.id === id));
  if (!guest) return null;
  const resume = () => switchSession(async () => guest.session).then(reloadPage);
  return formPage(
    "Your reservation",
    `You made it as the guest ${guest.session.user.email}, and it is still held for you.`,
    signOutWarning(),
    form(resume, submitButton("Continue as this guest")),
  );
}

/** For a form that starts a guest's session. */
export function signOutWarning() {
  const user = currentUser();
  const hasAccount = user && !user.is_guest;
  return hasAccount && h("p", "notice warning", "This signs you out of your account here.");
}
