// The sandbox provider's payment form: the buyer chooses what the bank would answer.

import { userCommand } from "../api/session.js";
import { assign, h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";

/** @import { Input } from "#api" */

/** @param {import("../api/types.js").Payment} payment @param {() => Promise<void>} confirm */
export function sandboxForm({ id, amount, currency }, confirm) {
  const pay = submitButton(`Pay ${money(amount, currency)} (sandbox)`);
  const decline = submitButton("Simulate a declined payment", "secondary");
  /** @param {Record<string, string>} values */
  const submit = (values) => {
    const outcome = /** @type {Input<"SandboxOutcome">} */ (values.outcome);
    return userCommand(`/payments/${id}/sandbox`, { outcome }).then(confirm);
  };
  return form(
    submit,
    h(
      "div",
      "notice warning",
      h("h2", {}, "Sandbox payment"),
      "This is a test. No card is needed and no money is moved.",
    ),
    assign(pay, { name: "outcome", value: "succeed" }),
    assign(decline, { name: "outcome", value: "decline" }),
  );
}
