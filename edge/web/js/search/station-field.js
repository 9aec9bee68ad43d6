// A text field that suggests stations, following the ARIA combobox pattern.

import { request } from "../api/http.js";
import { assign, fill, h } from "../ui/dom.js";
import { labelled } from "../ui/form.js";

const TYPING_PAUSE_MS = 120;

/** @param {string} q @returns {Promise<string[]>} */
export async function suggestStations(q) {
  const stations = (await request("GET", `/search/stations?${new URLSearchParams({ q })}`)).data;
  return stations.map(({ name }) => name);
}

export class StationField {
  /** @type {string[]} */
  #names = [];
  #active = -1;
  /** Tells a late response from the current one. */
  #lookups = 0;
  #timer = 0;
  #list;

  /** @param {string} label @param {string} name @param {string | null} value */
  constructor(label, name, value) {
    const id = `stations-${name}`;
    this.#list = h("ul", { id, role: "listbox", "aria-label": "Stations", hidden: true });
    this.input = h("input", {
      name,
      value,
      required: "",
      maxlength: 128,
      placeholder: "Station or stop",
      autocomplete: "off",
      spellcheck: "false",
      role: "combobox",
      "aria-autocomplete": "list",
      "aria-controls": id,
      "aria-expanded": "false",
      onblur: () => this.#close(),
    });
    this.input.addEventListener("input", () => {
      this.#close();
      this.#timer = setTimeout(() => this.#lookUp(), TYPING_PAUSE_MS);
    });
    this.input.addEventListener("keydown", (event) => this.#onKey(event));
    // Keeps the focus in the field, whose blur would close the list before the click.
    this.#list.addEventListener("mousedown", (event) => event.preventDefault());
    this.element = labelled(label, this.input);
    this.element.classList.add("station-field");
    this.element.append(this.#list);
  }

  async #lookUp() {
    const lookup = ++this.#lookups;
    // The field works without suggestions.
    const names = await suggestStations(this.input.value).catch(() => []);
    if (lookup === this.#lookups) this.#show(names, -1);
  }

  #close() {
    clearTimeout(this.#timer);
    this.#lookups++;
    this.#show([], -1);
  }

  /** @param {string[]} names @param {number} active */
  #show(names, active) {
    [this.#names, this.#active] = [names, active];
    const options = names.map((name, index) => {
      const state = { id: `${this.#list.id}-${index}`, "aria-selected": `${index === active}` };
      return h("li", { ...state, role: "option", onclick: () => this.#choose(name) }, name);
    });
    fill(this.#list, ...options).hidden = !names.length;
    assign(this.input, {
      "aria-expanded": `${names.length > 0}`,
      "aria-activedescendant": options[active]?.id,
    });
  }

  /** @param {string} name */
  #choose(name) {
    this.input.value = name;
    this.#close();
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const [names, active] = [this.#names, this.#active];
    if (event.key === "ArrowDown" && !names.length) this.#lookUp();
    else if (!names.length) return;
    else if (event.key === "ArrowDown") this.#show(names, (active + 1) % names.length);
    else if (event.key === "ArrowUp") this.#show(names, (active < 1 ? names.length : active) - 1);
    else if (event.key === "Enter" && active >= 0) this.#choose(names[active]);
    else if (event.key === "Escape") this.#close();
    else return;
    event.preventDefault();
  }
}
