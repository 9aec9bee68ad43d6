// Places that staff have taken off sale.

import { staffQuery } from "../console/api.js";
import { openDialog, panel, select, table } from "../console/ui.js";
import { read, write } from "../fleet/api.js";
import { openPlannedChange } from "../fleet/planned-change.js";
import { fill, h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { button, field, form, submitButton } from "../ui/form.js";
import { joined } from "../ui/format.js";
import { describePlaces, placeFields } from "./places.js";

/** @import { Schema } from "#api" */
/** @import { Availability } from "../show/availability.js" */

/** @param {import("../show/selection.js").Selection} selection */
export function blockButton(selection) {
  const { availability } = selection;
  const standing = availability.map.zones.filter((zone) => zone.general_admission);
  const element = button("Block places", () => {
    const [{ seats }, { show, legs, namesId }] = [selection.choice, availability];
    /** @param {Record<string, string>} values */
    const submit = async ({ zone, quantity, reason }) => {
      const places = seats.length > 0 ? { seats } : { zone, quantity: Number(quantity) };
      const body = { ...places, ...legs, reason, if_names: namesId };
      await write("POST", `/operator/seat-maps/${show.id}/blocks`, body);
      selection.clear();
      await availability.refresh(0);
    };
    openDialog("Block places", submitButton("Take off sale"), submit, [
      placeFields(availability, seats, standing),
      !show.event_id && h("p", "muted", stretch(availability, legs)),
      reasonField(),
    ]);
  });
  selection.subscribe(() => (element.disabled = selection.size === 0 && standing.length === 0));
  return element;
}

function reasonField() {
  return field("Reason (optional)", { name: "reason", maxlength: 80 }, "Buyers do not see this.");
}

/** For a broken seat, whose passengers must get another. @param {Availability} availability */
export function soldSeatButton(availability) {
  const element = button("Block a sold seat", () => openSoldSeatBlock(availability));
  availability.subscribe(() => (element.disabled = takenSeats(availability).length === 0));
  return element;
}

/** @param {Availability} availability */
function takenSeats({ map }) {
  return map.seats.filter(({ state }) => ["held", "paying", "sold"].includes(state));
}

/** @param {Availability} availability @param {string} [chosen] */
export function openSoldSeatBlock(availability, chosen) {
  const { show, legs, namesId } = availability;
  const path = /** @type {const} */ (`/catalog/trips/${show.id}/reseat`);
  const options = [
    { value: "", label: "Choose" },
    ...takenSeats(availability).map(({ name }) => ({
      value: name,
      label: availability.seatText(name),
    })),
  ];
  /** @param {Record<string, string>} values */
  const request = ({ seat, reason }) => ({
    block: { seats: [seat], ...legs, reason },
    if_names: namesId,
  });
  openPlannedChange(
    "Block a sold seat",
    "Block and notify",
    {
      fields: [
        select("Seat", { name: "seat", value: chosen, required: "" }, options),
        !show.event_id && h("p", "muted", stretch(availability, legs)),
        reasonField(),
      ],
      request,
      preview: (body) => staffQuery(`${path}/preview`, body),
    },
    (body) => write("POST", path, body),
  );
}

/** @param {Availability} availability @param {boolean} mayEdit */
export function blockList(availability, mayEdit) {
  const list = h("div");
  const card = panel("Blocks", list);
  card.hidden = true;
  let drawn = "";
  availability.subscribe(async () => {
    const { show, map } = availability;
    try {
      const blocks = await readBlocks(show.id);
      if (map !== availability.map || drawn === JSON.stringify(blocks)) return;
      drawn = JSON.stringify(blocks);
      fill(list, blockTable(availability, blocks, mayEdit));
      card.hidden = blocks.length === 0;
    } catch (error) {
      fill(list, alertBox(describeError(error)));
      [drawn, card.hidden] = ["", false];
    }
  });
  return card;
}

/** @param {string} show */
async function readBlocks(show) {
  /** @type {Schema<"Block">[]} */
  const blocks = [];
  const query = new URLSearchParams({ limit: "1000" });
  for (;;) {
    const page = await read(`/operator/seat-maps/${show}/blocks?${query}`);
    blocks.push(...page.blocks);
    if (!page.next_page_token) return blocks;
    query.set("page_token", page.next_page_token);
  }
}

/** @param {Availability} availability @param {Schema<"Block">[]} blocks @param {boolean} mayEdit */
function blockTable(availability, blocks, mayEdit) {
  const { id, event_id } = availability.show;
  /** @param {Schema<"Block">} block */
  const unblock = ({ block_id }) =>
    form(
      () =>
        write("DELETE", `/operator/seat-maps/${id}/blocks/${block_id}`).then(() =>
          availability.refresh(0),
        ),
      submitButton("Unblock", "secondary"),
    );
  return table(
    "Blocks",
    [
      {
        label: "Places",
        cell: (it) =>
          joined(
            describePlaces(availability, it, it.quantity),
            !event_id && stretch(availability, it),
          ),
      },
      { label: "Reason", cell: (it) => it.reason },
      ...(mayEdit ? [{ label: "Action", cell: unblock }] : []),
    ],
    blocks,
  );
}

/**
 * @param {Availability} availability
 * @param {{from_stop: number | null, to_stop: number | null}} legs
 */
function stretch({ map: { stops } }, { from_stop, to_stop }) {
  return `${stops.at(from_stop ?? 0)?.name} → ${stops.at(to_stop ?? -1)?.name}`;
}
