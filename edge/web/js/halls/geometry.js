// Where the seats of each block are, in the block's own frame. The server computes this.

import { Plan } from "../../picker/plan.js";
import { sleep } from "../api/clock.js";
import { staffQuery } from "../console/api.js";
import { describeError } from "../ui/errors.js";
import { BLOCK, toPlan } from "./edits.js";
import { rowObject } from "./file-rows.js";
import { isBlock, rowNames } from "./model.js";

/** @import { Block, Box, Item, Point } from "./model.js" */
/** @import { EditorState } from "./state.js" */

/** @typedef {{rows: Point[][], table: Point[] | undefined, box: Box}} Outline */

/** Collects the changes of a held key, so that they stay within the API's rate limit. */
const PAUSE_MS = 300;
const SEAT_MARGIN = 15;

/** @param {{layout: string} | {hall_id: string}} body A layout file's text, or a saved hall. */
export async function previewPlan(body) {
  return (await staffQuery("/catalog/layouts/plan", body)).data;
}

/** The block at the origin, without all that leaves its form alone. @param {Block} block */
function formOf(block) {
  const { type, seats, aisles, curve, round } = block;
  return {
    ...BLOCK,
    firstRow: "1",
    rows: Math.max(1, rowNames(block).length),
    type,
    seats,
    aisles,
    curve,
    round,
  };
}

/** @param {Point[]} points @param {number} margin @returns {Box} */
function boxOf(points, margin) {
  const box = { x0: Infinity, y0: Infinity, x1: -Infinity, y1: -Infinity };
  for (const { x, y } of points) {
    [box.x0, box.y0] = [Math.min(box.x0, x - margin), Math.min(box.y0, y - margin)];
    [box.x1, box.y1] = [Math.max(box.x1, x + margin), Math.max(box.y1, y + margin)];
  }
  return box;
}

/**
 * Requests each form once. Moving, rotating, renaming and undoing need no request, and a mistake
 * such as a repeated seat name does not keep the hall from being drawn.
 */
export class Geometry {
  /** Why the last request failed. */
  error = "";
  isLoading = false;
  /** @type {Map<string, Outline>} */
  #byForm = new Map();
  /** What each block showed last. @type {Map<number, Outline>} */
  #byBlock = new Map();
  #state;

  /** @param {EditorState} state */
  constructor(state) {
    this.#state = state;
    let hall = state.hall;
    state.subscribe(() => {
      if (hall !== state.hall) this.load();
      hall = state.hall;
    });
  }

  /** While a changed block is loading, this is its previous outline. @param {Block} block */
  outline(block) {
    const outline = this.#byForm.get(JSON.stringify(formOf(block)));
    if (outline) this.#byBlock.set(block.id, outline);
    return outline ?? this.#byBlock.get(block.id);
  }

  /** In the item's own frame. @param {Item} item @returns {Box} */
  box(item) {
    if (isBlock(item)) return this.outline(item)?.box ?? boxOf([{ x: 0, y: 0 }], SEAT_MARGIN);
    const [x, y] = [item.width / 2, item.height / 2];
    return { x0: -x, y0: -y, x1: x, y1: y };
  }

  /** In the plan. @param {Item[]} items */
  bounds(items) {
    const corners = items.flatMap((item) => {
      const { x0, y0, x1, y1 } = this.box(item);
      return [x0, x1].flatMap((x) => [y0, y1].map((y) => toPlan(item, { x, y })));
    });
    return items.length > 0 ? boxOf(corners, 0) : undefined;
  }

  async load() {
    if (this.isLoading) return;
    [this.isLoading, this.error] = [true, ""];
    let requests = 0;
    try {
      for (; this.#missing().size > 0; requests++) {
        if (requests > 0) await sleep(PAUSE_MS);
        await this.#request(this.#missing());
      }
    } catch (error) {
      this.error = describeError(error);
    }
    this.isLoading = false;
    if (requests > 0 || this.error) this.#state.notify();
  }

  #missing() {
    const forms = this.#state.hall.items.filter(isBlock).map(formOf);
    const keyed = forms.map((form) => /** @type {const} */ ([JSON.stringify(form), form]));
    return new Map(keyed.filter(([key]) => !this.#byForm.has(key)));
  }

  /** @param {Map<string, Block>} forms */
  async #request(forms) {
    if (forms.size === 0) return;
    const rows = [...forms.values()].map((form) => rowObject(form));
    const file = { name: "Blocks", zones: [{ name: "Seats" }], seat_name: "{number}", rows };
    const plan = new Plan(await previewPlan({ layout: JSON.stringify(file) }));
    const seats = plan.rows.map((row) => row.seats);
    const tables = plan.shapes.map((shape) => shape.points);
    for (const [key, form] of forms) {
      const rows = seats.splice(0, form.rows);
      const table = form.type === "table" ? tables.shift() : undefined;
      this.#byForm.set(key, { rows, table, box: boxOf(rows.flat(), SEAT_MARGIN) });
    }
  }
}
