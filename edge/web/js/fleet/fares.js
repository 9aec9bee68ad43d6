// The editor of a route's fares by pair of stops.

import { ignoring } from "../api/http.js";
import { download, staffQuery } from "../console/api.js";
import { consolePage, fileField, panel, select } from "../console/ui.js";
import { amountField, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { form, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { go, read, readAll, write } from "./api.js";
import { conversionForm, explainCurrencyInUse } from "./fare-conversion.js";

/** @import { Schema } from "#api" */
/** @import { RouteStop, Trip } from "./api.js" */
/** @typedef {Schema<"PairFare">} Fare */

/** On a longer route, the fields of a boarding stop are drawn when it is opened. */
const MAX_OPEN_STOPS = 12;

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function faresPage({ id, query, org }) {
  const path = /** @type {const} */ (`/operator/routes/${id}/fares`);
  const [route, stored, buses] = await Promise.all([
    read(`/operator/routes/${id}`),
    read(path),
    readAll("/operator/buses"),
  ]);
  const { fares, currency } = stored;
  const record = new Versioned(stored, () => read(path));
  const editor = new FareEditor(
    route.stops,
    buses.flatMap((bus) => bus.zones),
    currency,
  );
  editor.load(fares);
  const [status, problem] = [h("p", { class: "notice info", role: "status" }), alertBox()];
  const warnings = h("div", { class: "notice warning", "aria-live": "polite" });
  const saved = h("p", { class: "notice success", role: "status" });
  fill(saved, query.has("saved") && `Saved ${count(fares.length, "fare")}.`);
  editor.element.addEventListener("input", () => fill(saved));
  /** @param {File | undefined} file */
  const load = async (file) => {
    if (!file) return;
    for (const notice of [saved, status, problem, warnings]) fill(notice);
    try {
      const { data } = await staffQuery(
        `${path}.csv?dry_run=true&currency=${editor.currency}`,
        file,
      );
      editor.load(data.fares);
      const texts = data.warnings ?? [];
      fill(warnings, ...texts.map((text) => h("p", {}, `Check the file: ${text}.`)));
      fill(
        status,
        `Read ${count(data.fares.length, "fare")} from ${file.name}. Check them below, then save.`,
      );
    } catch (error) {
      fill(problem, `${describeError(error)} Nothing has changed.`);
    }
    // Otherwise choosing the corrected file would fire no event.
    chooser.getElementsByTagName("input")[0].value = "";
  };
  const hint =
    "Columns From, To, Fare and optionally Zone, or a grid of stops. It replaces the table.";
  const chooser = fileField("CSV file", { name: "file", accept: ".csv,.tsv,.txt" }, load, hint);
  const save = async () => {
    const entries = { fares: editor.fares, currency: editor.currency };
    await record
      .save(({ version }) => write("PUT", path, { ...entries, if_version: version }))
      .catch((error) => explainCurrencyInUse(error, id));
    go(`/routes/${id}/fares?saved`);
  };
  const isIgnored = fares.length > 0 && currency !== org.currency;
  const ignored = `These fares are in ${currency}, so trips in ${org.currency} do not use them.`;
  const saveFile = () => download(`${path}.csv`, `${route.name} fares.csv`);
  return consolePage(
    "Fare table",
    {
      back: { label: route.name, href: `#/console/routes/${id}` },
      intro:
        "A trip uses these fares unless its page says otherwise. Where a field is empty, its own price applies, unless that is 0.",
      actions: [form(saveFile, submitButton("Download CSV", "secondary"))],
    },
    saved,
    isIgnored && h("p", "notice warning", ignored),
    panel("Import", chooser, problem, status, warnings),
    panel("Fares", form(save, editor.element, submitButton("Save fares"))),
    fares.length > 0 && panel("Currency", conversionForm(editor, org.currency)),
  );
}

/** Holds the fares of all zones, and shows those of one. */
export class FareEditor {
  element = h("div", "stack");
  /** @type {Map<string, Fare>} */
  #fares = new Map();
  #stops;
  #zones;

  /** @param {RouteStop[]} stops @param {string[]} zones @param {string} currency */
  constructor(stops, zones, currency) {
    this.#stops = stops;
    this.#zones = zones;
    this.currency = currency;
  }

  get fares() {
    return [...this.#fares.values()];
  }

  /** @param {Fare[]} fares */
  load(fares) {
    this.#fares = new Map(fares.map((fare) => [keyOf(fare), fare]));
    const used = fares.map((fare) => fare.zone ?? "");
    const options = [...new Set(["", ...used, ...this.#zones])].map((value) => ({
      value,
      label: value || "All zones",
    }));
    let zone = used[0] ?? "";
    const hint =
      "The fares for all zones do not apply to a zone with a price of its own, here or on the trip.";
    const choice = select("Zone", { name: "zone", value: zone }, options, hint);
    const [control, groups] = [choice.getElementsByTagName("select")[0], h("div", "stack")];
    const draw = () =>
      fill(groups, ...this.#stops.slice(1).map((_, index) => this.#group(index, zone || null)));
    control.addEventListener("change", () => {
      if (!control.form?.reportValidity()) control.value = zone;
      else {
        zone = control.value;
        draw();
      }
    });
    fill(this.element, choice, draw());
  }

  /** @param {number} index Of the boarding stop. @param {string | null} zone */
  #group(index, zone) {
    const [from, ...later] = this.#stops.slice(index);
    const fields = h("div", "fare-fields");
    const label = `From ${from.name}`;
    const open = index === 0 || this.#stops.length <= MAX_OPEN_STOPS;
    const group = h(
      "details",
      { class: "fare-group", "aria-label": label, open },
      h("summary", {}, label),
      fields,
    );
    const draw = () =>
      fields.hasChildNodes() || fill(fields, ...later.map((to) => this.#field(from, to, zone)));
    group.addEventListener("toggle", draw);
    if (open) draw();
    return group;
  }

  /** @param {RouteStop} from @param {RouteStop} to @param {string | null} zone */
  #field(from, to, zone) {
    const [pair, currency] = [{ from: from.id ?? "", to: to.id ?? "", zone }, this.currency];
    const amount = this.#fares.get(keyOf(pair))?.amount;
    const element = amountField(`To ${to.name}`, {
      name: "fare",
      currency,
      amount,
      required: false,
    });
    const input = element.getElementsByTagName("input")[0];
    input.addEventListener("input", () => {
      if (!input.value.trim() || !input.validity.valid) this.#fares.delete(keyOf(pair));
      else this.#fares.set(keyOf(pair), { ...pair, amount: readAmount(input.value, currency) });
    });
    return element;
  }
}

/** @param {Omit<Fare, "amount">} fare */
function keyOf({ from, to, zone }) {
  return [from, to, zone].join("\n");
}

/** Says which prices apply. Null if the route has no fare table. @param {Trip} trip */
export async function fareTableNotice({ route_id, currency, use_fare_table }) {
  if (!route_id) return null;
  const table = await read(`/operator/routes/${route_id}/fares`).catch(ignoring("NOT_FOUND"));
  if (!table?.fares.length || table.currency !== currency) return null;
  const link = h("a", { href: `#/console/routes/${route_id}/fares` }, "fare table");
  const text = use_fare_table
    ? ["These prices apply only where the route’s ", link, " has no fare."]
    : ["These prices replace the route’s ", link, " on this trip."];
  return h("p", "notice info", ...text);
}
