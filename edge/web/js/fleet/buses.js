// The list of vehicles, and the form that adds or edits one.

import { staffQuery } from "../console/api.js";
import { ColumnForm } from "../console/column-form.js";
import { confirmAction, consolePage, fieldRow, fileField, panel, table } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { readText } from "../ui/file-text.js";
import { field, form, linkButton, submitButton } from "../ui/form.js";
import { Versioned } from "../ui/versioned.js";
import { go, read, readAll, write } from "./api.js";
import { seatingPlan } from "./plan.js";

/** @import { MappedLayout } from "../console/column-form.js" */
/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Plan } from "./plan.js" */

/** @typedef {Promise<{layout?: MappedLayout, capacity?: number}>} Choice */

const DEFAULT_SEATS = 48;

export async function busesPage() {
  const buses = await readAll("/operator/buses");
  const list = table(
    "Vehicles",
    [
      { label: "Plate", cell: (bus) => h("a", { href: `#/console/fleet/${bus.id}` }, bus.plate) },
      { label: "Name", cell: (bus) => bus.name },
      { label: "Zones", cell: (bus) => bus.zones.join(", ") },
      { label: "Places", cell: (bus) => `${bus.capacity}`, numeric: true },
    ],
    buses,
    "No vehicles yet. Add one to start selling its seats.",
  );
  const actions = [linkButton("Add vehicle", "#/console/fleet/new")];
  return consolePage("Fleet", { intro: "Your vehicles and their seating plans.", actions }, list);
}

/** @param {ConsoleContext} context */
export async function busPage({ id }) {
  const path = /** @type {const} */ (`/operator/buses/${id}`);
  const bus = id === "new" ? null : await read(path);
  const seats = layoutChooser(bus?.plan);
  /** @type {Versioned<{version: number}> | null} */
  const record = bus && new Versioned(bus, () => read(path));
  const editor = form(
    async ({ plate, name }) => {
      const body = { plate, name, ...(await seats.chosen()) };
      const saved = record
        ? record.save(({ version }) => write("PUT", path, { ...body, if_version: version }))
        : write("POST", "/operator/buses", body);
      await saved.catch((error) => Promise.reject(seats.columns.offer(error)));
      go("/fleet");
    },
    fieldRow(
      field("Plate", { name: "plate", required: "", maxlength: 32, value: bus?.plate }),
      field("Name (optional)", { name: "name", maxlength: 100, value: bus?.name }),
    ),
    seats.fields,
    seats.columns.element,
    submitButton("Save vehicle"),
  );
  const remove = () => write("DELETE", path).then(() => go("/fleet"));
  const actions = bus
    ? [
        linkButton("Trips", `#/console/trips?bus_id=${id}`, "secondary"),
        confirmAction("Delete vehicle", "Its past trips and their bookings stay.", remove),
      ]
    : [];
  return consolePage(
    bus?.plate ?? "Add vehicle",
    { back: { label: "Fleet", href: "#/console/fleet" }, actions },
    h("div", "card", editor),
    panel("Seating plan", seats.alert, seats.preview),
  );
}

/** A number of seats or a layout file, with a preview. @param {Plan} [present] */
function layoutChooser(present) {
  const [preview, alert] = [h("div", {}, present && seatingPlan(present)), alertBox()];
  /** @type {Choice} */
  let choice = Promise.resolve({});
  const columns = new ColumnForm(() => chooseFile(fileInput.files?.[0]));
  /** @param {Choice} next */
  async function choose(next) {
    choice = next;
    fill(preview);
    try {
      const body = await next;
      const { data } = await staffQuery("/operator/layouts/preview", body);
      if (choice !== next) return;
      fill(alert);
      fill(preview, seatingPlan(data));
    } catch (error) {
      if (choice !== next) return;
      fill(alert, describeError(columns.offer(error)));
    }
  }
  const range = { name: "capacity", type: "number", min: 1, max: 200 };
  const number = field("Seats", { ...range, value: !present && DEFAULT_SEATS }, "Four in a row.");
  const hint = "Instead: a CSV seat list, Seatgrid JSON, a text drawing or a pretix plan.";
  const file = fileField("Layout file", { name: "layout" }, onFile, hint);
  const [numberInput, fileInput] = [number, file].map((it) => it.getElementsByTagName("input")[0]);
  /** @param {File | undefined} chosen */
  function onFile(chosen) {
    columns.reset();
    chooseFile(chosen);
  }
  /** @param {File | undefined} chosen */
  function chooseFile(chosen) {
    if (!chosen) return;
    numberInput.value = "";
    choose(readText(chosen).then((text) => ({ layout: columns.layout(text) })));
  }
  numberInput.addEventListener("input", () => {
    fileInput.value = "";
    columns.reset();
    if (numberInput.value) return choose(Promise.resolve({ capacity: Number(numberInput.value) }));
    choice = Promise.resolve({});
    fill(preview, present && seatingPlan(present));
  });
  if (!present) choose(Promise.resolve({ capacity: DEFAULT_SEATS }));
  return { fields: fieldRow(number, file), columns, preview, alert, chosen: () => choice };
}
