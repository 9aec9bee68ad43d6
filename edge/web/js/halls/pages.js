// The list of halls, and one hall with its plan and its shows.

import { staffRequest } from "../console/api.js";
import { ColumnForm } from "../console/column-form.js";
import {
  badge,
  confirmAction,
  consolePage,
  fileField,
  openDialog,
  panel,
  table,
} from "../console/ui.js";
import { go, read, readAll, write } from "../fleet/api.js";
import { openHallChange } from "../fleet/swap.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { readText } from "../ui/file-text.js";
import { button, field, linkButton, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { openFile } from "./file.js";
import { SHOWS_KEEP_PLAN, notEditable, planPreview, saveLayout, versionedHall } from "./parts.js";

/** @import { Input, Schema } from "#api" */
/** @import { MappedLayout } from "../console/column-form.js" */
/** @import { ConsoleContext } from "../console/frame.js" */

/** @typedef {Schema<"HallDetails">} Hall */

const NAME = { name: "name", required: "", maxlength: 100 };

/** @param {ConsoleContext} context */
export async function hallsPage({ org }) {
  const list = table(
    "Halls",
    [
      { label: "Name", cell: (it) => h("a", { href: `#/console/halls/${it.id}` }, it.name) },
      { label: "Zones", cell: (it) => it.zones.join(", ") },
      { label: "Places", cell: (it) => it.capacity.toLocaleString("en"), numeric: true },
      { label: "Changed", cell: (it) => dateAndTime(it.updated_at, org.time_zone) },
    ],
    await readAll("/catalog/halls"),
    "No halls yet. Draw one, or upload a seat list.",
  );
  const actions = [button("Upload hall", upload), linkButton("Draw hall", "#/console/halls/new")];
  return consolePage(
    "Halls",
    { intro: "Save a plan once and use it for any show.", actions },
    list,
  );
}

/** A file field, the form for its columns, and a function that sends the chosen file. */
function layoutField() {
  /** @type {File | undefined} */
  let chosen;
  const hint = "A CSV seat list, a pretix plan, Seatgrid JSON or a text drawing.";
  const attributes = { name: "layout", required: "" };
  const columns = new ColumnForm();
  /** @param {File | undefined} file */
  const onChoose = (file) => {
    chosen = file;
    columns.reset();
  };
  /** @template T @param {(layout: MappedLayout) => Promise<T>} request */
  const send = async (request) => {
    const layout = columns.layout(await readText(chosen ?? new Blob()));
    return request(layout).catch((error) => Promise.reject(columns.offer(error)));
  };
  return { fields: [fileField("Layout file", attributes, onChoose, hint), columns.element], send };
}

function upload() {
  const file = layoutField();
  /** @param {Record<string, string>} values */
  const submit = async ({ name }) => {
    const hall = await file.send((layout) => write("POST", "/catalog/halls", { name, layout }));
    go(`/halls/${hall.id}`);
  };
  const fields = [field("Hall name", NAME), ...file.fields];
  openDialog("Upload hall", submitButton("Save hall"), submit, fields);
}

/** @param {ConsoleContext} context */
export async function hallPage({ id, org, query }) {
  const [hall, shows] = await Promise.all([
    read(`/catalog/halls/${id}`),
    pagedList(query, (page) => staffRequest("GET", `/catalog/halls/${id}/shows?page=${page}`)),
  ]);
  const opened = openFile(hall.layout);
  const remove = () => write("DELETE", `/catalog/halls/${id}`).then(() => go("/halls"));
  const actions = [
    "hall" in opened && linkButton("Edit plan", `#/console/halls/${id}/edit`),
    button("Rename", () => rename(hall)),
    button("Rename zones", () => renameZones(hall)),
    button("Replace file", () => replaceFile(hall)),
    button("Download", () => saveLayout(hall.name, hall.layout)),
    confirmAction("Delete hall", "Its shows stay on sale with the plan that they have.", remove),
  ];
  const intro = joined(count(hall.capacity, "place"), count(hall.zones.length, "zone"));
  return consolePage(
    hall.name,
    { back: { label: "Halls", href: "#/console/halls" }, intro, actions },
    "reason" in opened && notEditable(opened.reason),
    panel(
      "Plan",
      planPreview(() => ({ hall_id: hall.id })),
    ),
    panel(
      "Upcoming shows",
      h("p", "muted", SHOWS_KEEP_PLAN),
      ...showTable(hall, shows.rows, org.time_zone),
      shows.pager,
    ),
  );
}

/** Returns the function with which one dialog saves its changes. @param {Hall} hall */
function saverOf(hall) {
  const record = versionedHall(hall);
  return async (/** @type {Omit<Input<"HallEdit">, "if_version">} */ fields) => {
    await record.save(({ id, version }) =>
      write("PUT", `/catalog/halls/${id}`, { ...fields, if_version: version }),
    );
    reloadPage();
  };
}

/** @param {Hall} hall */
function rename(hall) {
  const save = saverOf(hall);
  const fields = [field("Hall name", { ...NAME, value: hall.name })];
  openDialog("Rename hall", submitButton("Save name"), ({ name }) => save({ name }), fields);
}

/** @param {Hall} hall */
function renameZones(hall) {
  const save = saverOf(hall);
  const fields = hall.zones.map((zone, index) =>
    field(`New name for ${zone}`, {
      name: `zone-${index}`,
      required: "",
      maxlength: 64,
      value: zone,
    }),
  );
  /** @param {Record<string, string>} values */
  const submit = (values) => {
    const names = hall.zones.map((zone, index) => [zone, values[`zone-${index}`]]);
    return save({ rename_zones: Object.fromEntries(names) });
  };
  const text = `${SHOWS_KEEP_PLAN} Their prices and fare classes then follow the new names.`;
  openDialog("Rename zones", submitButton("Save names"), submit, [
    h("p", "muted", text),
    ...fields,
  ]);
}

/** @param {Hall} hall */
function replaceFile(hall) {
  const save = saverOf(hall);
  const file = layoutField();
  const submit = () => file.send((layout) => save({ layout }));
  const fields = [h("p", "muted", SHOWS_KEEP_PLAN), ...file.fields];
  openDialog("Replace file", submitButton("Save hall"), submit, fields);
}

/** @param {Hall} hall @param {Schema<"HallShow">[]} shows @param {string} timeZone */
function showTable(hall, shows, timeZone) {
  const problem = alertBox();
  /** @param {string} id */
  const apply = (id) =>
    read(`/catalog/trips/${id}`).then(
      (trip) => openHallChange(trip, [hall]),
      (error) => fill(problem, describeError(error)),
    );
  const list = table(
    "Shows in this hall",
    [
      { label: "Show", cell: (it) => h("a", { href: `#/console/trips/${it.id}` }, it.title) },
      { label: "Start", cell: (it) => dateAndTime(it.starts_at, timeZone) },
      {
        label: "Plan",
        cell: ({ id, outdated }) =>
          outdated
            ? h(
                "div",
                "toolbar",
                badge("Earlier plan", "warning"),
                button("Apply new plan", () => apply(id)),
              )
            : badge("Current", "success"),
      },
    ],
    shows,
    "None yet. Choose this hall when you add a show to an event.",
  );
  return [problem, list];
}
