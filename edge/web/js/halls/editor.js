// The page that draws a new hall or edits one.

import { consolePage } from "../console/ui.js";
import { read, write } from "../fleet/api.js";
import { confirmLeaving, renameLocation } from "../router.js";
import { neverRefresh } from "../shown-again.js";
import { fill, h } from "../ui/dom.js";
import { button, field, form, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { EMPTY_HALL, renameZones } from "./edits.js";
import { fileText, openFile, toFile } from "./file.js";
import { Geometry } from "./geometry.js";
import { inspector } from "./inspector.js";
import { problems, seatCounts, shorten, standingAreas } from "./model.js";
import { SHOWS_KEEP_PLAN, notEditable, planPreview, saveLayout, versionedHall } from "./parts.js";
import { keepSeatNames, zoneRenames } from "./seat-names.js";
import { EditorState } from "./state.js";
import { workspace } from "./workspace.js";
import { zonePanel } from "./zones.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Versioned } from "../ui/versioned.js" */
/** @import { Hall } from "./model.js" */

const MAX_LAYOUT_NAME_BYTES = 128;

/** @param {ConsoleContext} context Its `id` is empty for a new hall. */
export async function editorPage({ id, signal }) {
  const saved = id ? await read(`/catalog/halls/${id}`) : undefined;
  const back = { label: "Halls", href: "#/console/halls" };
  const opened = saved ? openFile(saved.layout) : { hall: EMPTY_HALL, name: "" };
  if ("reason" in opened) return consolePage("Edit hall", { back }, notEditable(opened.reason));
  const hall = renameZones(opened.hall, saved?.renamed_zones ?? {});
  const state = new EditorState(
    hall.zones.length > 0 ? hall : { ...hall, zones: EMPTY_HALL.zones },
  );
  const geometry = new Geometry(state);
  const file = new SavedFile(state, opened.name, saved);
  const plan = workspace(state, geometry);
  const [selection, zones] = [inspector(state, geometry), zonePanel(state)];
  for (const view of [plan, selection, zones, file]) state.subscribe(() => view.refresh());
  await geometry.load();
  state.notify();
  confirmLeaving(signal, () => file.hasChanges);
  // The undo history is only in memory, and a save checks the version.
  neverRefresh(signal);
  addEventListener("keydown", (event) => historyKey(state, event), { signal });
  const side = h("div", "stack", selection.element, zones.element);
  const page = consolePage(
    saved ? "Edit hall" : "Draw hall",
    { back, intro: saved && SHOWS_KEEP_PLAN },
    file.element,
    h("div", "hall-workspace", plan.palette, plan.element, side),
  );
  page.classList.add("hall-editor");
  return page;
}

/** A text field keeps the browser's own undo. @param {EditorState} state @param {KeyboardEvent} event */
function historyKey(state, event) {
  const key = (event.ctrlKey || event.metaKey) && event.key.toLowerCase();
  const isElsewhere = document.querySelector("dialog[open], input:read-write:focus");
  if ((key !== "z" && key !== "y") || isElsewhere) return;
  event.preventDefault();
  if (key === "y" || event.shiftKey) state.redo();
  else state.undo();
}

/** @param {Hall} hall */
function capacity(hall) {
  const places = [...seatCounts(hall).values(), ...standingAreas(hall).map((it) => it.capacity)];
  return places.reduce((sum, some) => sum + some, 0);
}

/** The hall's name, and saving, previewing and downloading its file. */
class SavedFile {
  #status = h("p", { class: "muted", role: "status" });
  #name;
  #state;
  #layoutName;
  /** Undefined until the first save. @type {Versioned<Schema<"Hall">> | undefined} */
  #record;
  #savedText;
  #savedPlan;

  /**
   * @param {EditorState} state
   * @param {string} layoutName Stays as first saved, so that renaming leaves shows up to date.
   * @param {Schema<"Hall">} [hall]
   */
  constructor(state, layoutName, hall) {
    this.#state = state;
    this.#layoutName = layoutName;
    this.#record = hall && versionedHall(hall);
    this.#savedPlan = state.hall;
    const name = field("Hall name", {
      name: "name",
      required: "",
      maxlength: 100,
      value: hall?.name,
    });
    this.#name = name.getElementsByTagName("input")[0];
    this.#name.addEventListener("input", () => this.refresh());
    this.#savedText = this.#text();
    const buttons = [
      button("Preview", () => this.#preview()),
      button("Download", () => saveLayout(this.#name.value, this.#text())),
      submitButton("Save hall"),
    ];
    const bar = h("div", "hall-file", name, this.#status, h("div", "toolbar", ...buttons));
    this.element = form(() => this.#save(), bar);
  }

  get #hall() {
    return this.#record?.stored;
  }

  get hasChanges() {
    return this.#name.value.trim() !== (this.#hall?.name ?? "") || this.#text() !== this.#savedText;
  }

  refresh() {
    const link = this.#hall && h("a", { href: `#/console/halls/${this.#hall.id}` }, "Saved");
    const places = count(capacity(this.#state.hall), "place");
    const saved = this.hasChanges ? "Unsaved changes" : link;
    const status = h("p", {}, places, saved && " · ", saved);
    if (status.textContent !== this.#status.textContent) fill(this.#status, ...status.childNodes);
  }

  #title() {
    return this.#layoutName || shorten(this.#name.value.trim(), MAX_LAYOUT_NAME_BYTES) || "Hall";
  }

  #plan() {
    return keepSeatNames(this.#state.hall, this.#savedPlan);
  }

  #text() {
    return fileText(toFile(this.#plan(), this.#title()));
  }

  #validText() {
    const { hall } = this.#state;
    const [problem] = problems(hall).values();
    if (problem) throw new Error(problem);
    if (capacity(hall) === 0) throw new Error("Add rows, a table or a standing area first.");
    return this.#text();
  }

  async #save() {
    const [body, title] = [{ name: this.#name.value, layout: this.#validText() }, this.#title()];
    const plan = this.#plan();
    if (this.#record) {
      await this.#record.save((stored) =>
        write("PUT", `/catalog/halls/${stored.id}`, {
          ...body,
          if_version: stored.version,
          rename_zones: this.#renames(stored),
        }),
      );
    } else {
      this.#record = versionedHall(await write("POST", "/catalog/halls", body));
    }
    [this.#savedText, this.#savedPlan, this.#layoutName] = [body.layout, plan, title];
    renameLocation(`#/console/halls/${this.#record.stored.id}/edit`);
    this.refresh();
  }

  /** Zones without seats are in neither file. @param {Schema<"Hall">} stored */
  #renames(stored) {
    const present = toFile(this.#state.hall, "").zones.map(({ name }) => name);
    const pairs = zoneRenames(this.#state.hall, this.#savedPlan).filter(
      ({ from, to }) => stored.zones.includes(from) && present.includes(to),
    );
    return Object.fromEntries(pairs.map(({ from, to }) => [from, to]));
  }

  #preview() {
    const dialog = h("dialog", { class: "card stack hall-preview", "aria-label": "Preview" });
    const heading = h("h2", {}, "As buyers see it");
    const top = h(
      "div",
      "spread",
      heading,
      button("Close", () => dialog.close()),
    );
    dialog.addEventListener("close", () => dialog.remove());
    this.element.after(
      fill(
        dialog,
        top,
        planPreview(() => ({ layout: this.#validText() })),
      ),
    );
    dialog.showModal();
  }
}
