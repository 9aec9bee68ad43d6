// A trip's fare classes: limited numbers of places below the ordinary fare.

import { confirmAction, openDialog, panel, select, table, withNote } from "../console/ui.js";
import { read, write } from "../fleet/api.js";
import { amountField, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, field, submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";

/** @import { Availability } from "../show/availability.js" */
/** @typedef {import("#api").Schema<"PricedClass">} FareClass */

const REGULAR = "regular";
const INTRO = "Buyers get the cheapest class that has all their places, or else the ordinary fare.";

/** @param {Availability} availability @param {boolean} mayEdit */
export function classPanel(availability, mayEdit) {
  const list = h("div");
  let drawn = "";
  availability.subscribe(async () => {
    try {
      const all = await read(`/operator/seat-maps/${availability.show.id}/classes`);
      if (drawn === JSON.stringify(all)) return;
      drawn = JSON.stringify(all);
      const classes = all.filter(({ name }) => name !== REGULAR);
      fill(list, classTable(availability, classes, mayEdit));
    } catch (error) {
      drawn = "";
      fill(list, h("p", "notice warning", describeError(error)));
    }
  });
  const add = button("Add a fare class", () => editClass(availability));
  return panel("Fare classes", h("p", "muted", INTRO), list, mayEdit && h("div", "toolbar", add));
}

/** @param {Availability} availability @param {string} name */
function pathOf({ show }, name) {
  return /** @type {const} */ (
    `/operator/seat-maps/${show.id}/classes/${encodeURIComponent(name)}`
  );
}

/** @param {Availability} availability @param {FareClass[]} classes @param {boolean} mayEdit */
function classTable(availability, classes, mayEdit) {
  /** @param {FareClass} it */
  const price = ({ amount }) =>
    typeof amount === "number" ? money(amount, availability.show.currency) : "Ordinary fare";
  /** @param {FareClass} it */
  const limit = (it) =>
    withNote(`${it.limit ?? "None"}`, it.leg_limits.length > 0 && "Differs on some legs");
  /** @param {FareClass} it */
  const left = (it) =>
    it.closed ? "Closed" : it.closed_legs.length > 0 ? "Closed on some legs" : `${it.available}`;
  /** @param {FareClass} it */
  const actions = (it) =>
    h(
      "div",
      "toolbar",
      button("Change", () => editClass(availability, it)),
      confirmAction("Remove class", `Tickets in ${it.name} keep their price.`, () =>
        write("DELETE", pathOf(availability, it.name)).then(() => availability.refresh(0)),
      ),
    );
  return table(
    "Fare classes",
    [
      { label: "Name", cell: (it) => withNote(it.name, it.zone ?? "All zones") },
      { label: "Price", cell: price, numeric: true },
      { label: "Limit", cell: limit, numeric: true },
      { label: "Used", cell: (it) => `${it.used}`, numeric: true },
      { label: "Left", cell: left, numeric: true },
      ...(mayEdit ? [{ label: "Action", cell: actions }] : []),
    ],
    classes,
    "All places have the ordinary fare.",
  );
}

/** @param {Availability} availability @param {FareClass} known */
async function readAgain({ show }, { name, zone }) {
  const all = await read(`/operator/seat-maps/${show.id}/classes`);
  const present = all.find((it) => it.name === name && it.zone === zone);
  if (!present) throw new Error("This class has been removed. Go back, and add it again.");
  return present;
}

/** @param {Availability} availability @param {FareClass} [known] */
function editClass(availability, known) {
  const { currency } = availability.show;
  const record = known && new Versioned(known, () => readAgain(availability, known));
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    // An untouched limit is not sent, because another system may have changed it meanwhile.
    const isChanged = values.limit !== "" && Number(values.limit) !== known?.limit;
    const body = {
      amount: readAmount(values.amount, currency),
      limit: isChanged ? Number(values.limit) : null,
      zone: known ? known.zone : values.zone || null,
      if_names: availability.namesId,
    };
    const path = pathOf(availability, known?.name ?? values.class);
    if (record) {
      await record.save((stored) =>
        write("PUT", path, { ...body, if_version: stored.version }).then(() => stored),
      );
    } else {
      await write("PUT", path, { ...body, if_new: true });
    }
    await availability.refresh(0);
  };
  const names = ["", ...availability.map.zones.map(({ name }) => name)];
  const zones = names.map((value) => ({ value, label: value || "All zones" }));
  const limit = { name: "limit", type: "number", min: 0, value: known?.limit, required: !known };
  openDialog(known?.name ?? "Add a fare class", submitButton("Save class"), submit, [
    !known && field("Class name", { name: "class", required: true, maxlength: 32 }),
    !known && zones.length > 2 && select("Zone", { name: "zone" }, zones),
    amountField("Class price", { name: "amount", currency, amount: known?.amount }),
    field(
      "Places at this price",
      limit,
      "Counted on each leg. Sold tickets stay if it is lowered.",
    ),
  ]);
}
