// The bookings that a guest has made on this device before the present session began.

import { currentUser } from "../api/session.js";
import { earlierGuests, switchSession } from "../api/switch-session.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { timeOfDay } from "../ui/format.js";
import { formPage } from "../ui/layout.js";

/** A link to each of them. @param {{id: string}[]} listed Those that the present user has too. */
export function earlierGuestNotices(listed) {
  return earlierGuests().flatMap(({ session: { user }, bookings }) =>
    bookings
      .filter(({ id }) => listed.every((it) => it.id !== id))
      .map(({ id, title, isPaid, until }) => {
        const text = isPaid
          ? `Bought as the guest ${user.email}: `
          : `Reserved as the guest ${user.email} until ${timeOfDay(until)}: `;
        return h("p", "notice info", text, h("a", { href: `#/bookings/${id}` }, title));
      }),
  );
}

/**
 * The way back to such a booking, or null for any other. It asks first, because all tabs share one
 * session.
 * @param {string} id Of the booking or its order.
 */
export function earlierGuestPage(id) {
  for (const { session, bookings } of earlierGuests()) {
    const booking = bookings.find((it) => it.id === id || it.order === id);
    if (!booking) continue;
    const resume = () => switchSession(async () => session).then(reloadPage);
    const { email } = session.user;
    return formPage(
      booking.isPaid ? "Your tickets" : "Your reservation",
      booking.isPaid
        ? `You bought them as the guest ${email}. The link in their e-mail opens them too.`
        : `You made it as the guest ${email}, and it is still held for you.`,
      signOutWarning(),
      form(resume, submitButton("Continue as this guest")),
    );
  }
  return null;
}

/** For a form that starts a guest's session. */
export function signOutWarning() {
  const user = currentUser();
  const hasAccount = user && !user.is_guest;
  return hasAccount && h("p", "notice warning", "This signs you out of your account here.");
}
