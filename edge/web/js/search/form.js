// The form that searches between two stations.

import {
  MAX_PASSENGERS,
  PASSENGER_PLURALS,
  PASSENGER_TYPES,
  passengersIn,
  passengersOf,
} from "../checkout/passengers.js";
import { h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, submitButton } from "../ui/form.js";
import { StationField } from "./station-field.js";

/** @import { Passenger } from "../api/types.js" */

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
  const search = form(
    (values) => {
      if (values.return && values.return < values.date) {
        throw new FormError("The return must not be before the departure.", { field: "return" });
      }
      const party = passengersIn(values);
      if (party.length < 1 || party.length > MAX_PASSENGERS) {
        throw new FormError(`Choose 1 to ${MAX_PASSENGERS} passengers.`, { field: "passengers" });
      }
      const given = ["from", "to", "date", "return"]
        .filter((name) => values[name])
        .map((name) => [name, values[name]]);
      given.push(["passengers", party.join()]);
      location.assign(`#/search?${new URLSearchParams(given)}`);
    },
    from.element,
    swap,
    to.element,
    field("Departure", { ...day, name: "date", required: "", value: query.get("date") ?? today }),
    field("Return (optional)", { ...day, name: "return", value: query.get("return") }),
    partyFields(searchedParty(query)),
    submitButton("Find trips"),
  );
  return h("div", { class: "card journey-search", role: "search", "aria-label": "Trips" }, search);
}

/** @param {URLSearchParams} query @returns {Passenger[]} */
export function searchedParty(query) {
  const party = passengersOf(query);
  return party.length > 0 ? party : ["adult"];
}

/** @param {Passenger[]} party */
function partyFields(party) {
  const fields = PASSENGER_TYPES.map((name) => {
    const value = `${party.filter((type) => type === name).length}`;
    const attributes = { name, value, type: "number", min: 0, max: MAX_PASSENGERS };
    return field(PASSENGER_PLURALS[name], attributes);
  });
  const group = { role: "group", "aria-label": "Passengers", "data-field": "passengers" };
  return h("div", "search-party", h("div", group, ...fields));
}
