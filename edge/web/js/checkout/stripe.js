// Stripe's Payment Element. Card details go from its iframe straight to Stripe.

import { shop } from "../api/shop.js";
import { assign, fill, h } from "../ui/dom.js";
import { alertBox } from "../ui/errors.js";
import { button, form, moneyButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";

/** @import { Stripe, StripeElements } from "@stripe/stripe-js" */
/** @import { Payment } from "../api/types.js" */

const SCRIPT_URL = "https://js.stripe.com/v3/";

/** @param {Payment} payment @param {() => Promise<void>} confirm @param {AbortSignal} signal */
export function stripeForm(payment, confirm, signal) {
  const container = h("div", "stack", h("p", "muted", "Loading the payment form…"));
  const fail = () =>
    fill(
      container,
      alertBox("The payment form could not be loaded."),
      button("Reload", () => location.reload()),
    );

  async function mount() {
    const stripe = await loadStripe();
    // Stripe mounts only into an attached element, and the page is attached by the next frame.
    await new Promise(requestAnimationFrame);
    if (signal.aborted) return;
    const elements = stripe.elements({ clientSecret: payment.client_secret ?? "" });
    const fields = h("div");
    const pay = moneyButton(`Pay ${money(payment.amount, payment.currency)}`);
    const submit = async () => {
      await confirmPayment(stripe, elements);
      const waiting = h("p", { class: "notice info", role: "status" }, "Waiting for your bank…");
      pay.replaceWith(waiting);
      await confirm();
    };
    const note = iconNote("lock", "Processed by Stripe. We never see your card details.");
    fill(container, form(submit, fields, assign(pay, { disabled: true }), note));
    const element = elements.create("payment");
    element.on("ready", () => assign(pay, { disabled: false })).on("loaderror", fail);
    element.mount(fields);
    signal.addEventListener("abort", () => element.destroy());
  }

  mount().catch(fail);
  return container;
}

/** @param {Stripe} stripe @param {StripeElements} elements */
async function confirmPayment(stripe, elements) {
  const confirmParams = { return_url: `${location.origin}/${location.hash}` };
  const { error } = await stripe.confirmPayment({
    elements,
    confirmParams,
    redirect: "if_required",
  });
  if (error) throw new Error(error.message ?? "The payment failed.");
}

async function loadStripe() {
  if (!window.Stripe) {
    await new Promise((onload, onerror) => {
      document.head.append(Object.assign(h("script", { src: SCRIPT_URL }), { onload, onerror }));
    });
  }
  if (!window.Stripe || !shop.stripe_publishable_key) throw new Error("Stripe.js is unavailable");
  return window.Stripe(shop.stripe_publishable_key);
}
