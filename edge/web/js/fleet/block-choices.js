// Asks of each block whether it leaves with the old vehicle.

import { select } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { seatList } from "../ui/seats.js";

/** @typedef {import("./swap-plan.js").SwapPlan["blocks"]} Blocks */

// There is no default: a broken seat leaves with its vehicle, and the second driver does not.
const OPTIONS = [
  { value: "", label: "Choose" },
  { value: "vehicle", label: "Belongs to the old vehicle: lift it" },
  { value: "trip", label: "Belongs to the trip: keep it" },
];

export class BlockChoices {
  element = h("div", "stack");
  /** By block id. @type {Map<string, HTMLElement>} */
  #fields = new Map();

  /** The answers for blocks that are shown already stay. @param {Blocks} blocks */
  show(blocks) {
    const ids = blocks.map((block) => block.block_id);
    if (ids.join() === [...this.#fields.keys()].join()) return;
    this.#fields = new Map(
      blocks.map((it) => [it.block_id, this.#fields.get(it.block_id) ?? blockField(it)]),
    );
    fill(this.element, ...this.#fields.values());
  }

  /** The ids of the blocks that belong to the old vehicle. */
  get lifted() {
    const ids = [...this.#fields.keys()];
    return ids.filter((id) => this.#fields.get(id)?.querySelector("select")?.value === "vehicle");
  }
}

/** @param {Blocks[number]} block */
function blockField(block) {
  const places = seatList(block) || `${block.quantity} × ${block.zone}`;
  const reason = block.reason ? ` (${block.reason})` : "";
  return select(`Block of ${places}${reason}`, { required: "" }, OPTIONS);
}
