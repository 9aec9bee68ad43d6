// The form that searches between two stations.

import { h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, submitButton } from "../ui/form.js";
import { StationField } from "./station-field.js";

/** @param {URLSearchParams} query The values to start with. */
export function journeyForm(query) {
  const from = new StationField("Origin", "from", query.get("from"));
  const to = new StationField("Destination", "to", query.get("to"));
  const swap = h(
    "button",
    {
      class: "icon-button swap-stations",
      type: "button",
      "aria-label": "Reverse the direction",
      onclick: () => ([from.input.value, to.input.value] = [to.input.value, from.input.value]),
    },
    "⇄",
  );
  const today = new Date().toLocaleDateString("sv");
  const day = { type: "date", max: "2999-12-31" };
  const party = { name: "passengers", type: "number", min: 1, max: 10, required: "" };
  const search = form(
    (values) => {
      if (values.return && values.return < values.date) {
        throw new FormError("The return must not be before the departure.", { field: "return" });
      }
      const given = Object.entries(values).filter(([, value]) => value);
      location.assign(`#/search?${new URLSearchParams(given)}`);
    },
    from.element,
    swap,
    to.element,
    field("Departure", { ...day, name: "date", required: "", value: query.get("date") ?? today }),
    field("Return (optional)", { ...day, name: "return", value: query.get("return") }),
    field("Passengers", { ...party, value: query.get("passengers") ?? 1 }),
    submitButton("Find trips"),
  );
  return h("div", { class: "card journey-search", role: "search", "aria-label": "Trips" }, search);
}
