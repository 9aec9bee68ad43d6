// Places that are kept for a sales channel, such as the box office or an agent.

import { openDialog, panel, table } from "../console/ui.js";
import { read, write } from "../fleet/api.js";
import { fromLocal } from "../fleet/fields.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, submitButton } from "../ui/form.js";
import { dateAndTime } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { describePlaces, placeFields } from "./places.js";
import { activeChannels, staffMap } from "./source.js";

/** @import { Availability } from "../show/availability.js" */
/** @import { Selection } from "../show/selection.js" */

const MIXED_KINDS = "A channel has either seats or a quota. Remove it first, or use another name.";

/** @param {Availability} availability @param {string} name */
function pathOf({ show }, name) {
  return /** @type {const} */ (
    `/operator/seat-maps/${show.id}/channels/${encodeURIComponent(name)}`
  );
}

/** @param {Selection} selection */
export function channelButton(selection) {
  return form(() => openChannel(selection), submitButton("Keep for a channel", "secondary"));
}

/** @param {Selection} selection */
async function openChannel(selection) {
  const { availability } = selection;
  const { seats } = selection.choice;
  const [timeZone] = availability.show.time_zones;
  const readChannels = () => read(`/operator/seat-maps/${availability.show.id}/channels`);
  const record = new Versioned(await readChannels(), readChannels);
  /** @param {Record<string, string>} values */
  const submit = async ({ channel, zone, quantity, release_at }) => {
    await record.save(async (stored) => {
      const known = activeChannels(stored).find(({ name }) => name === channel.trim());
      if (known && Boolean(known.zone) !== Boolean(zone)) {
        throw new FormError(MIXED_KINDS, { field: "channel" });
      }
      await write("PUT", pathOf(availability, channel), {
        ...(zone
          ? { zone, quota: Number(quantity) }
          : { seats: [...new Set([...(known?.seats ?? []), ...seats])] }),
        release_at: release_at ? fromLocal(release_at, timeZone) : known?.release_at,
        if_names: availability.namesId,
        if_version: stored.version,
      });
      // A retry of this dialog must send the same request.
      return stored;
    });
    selection.clear();
    await availability.refresh(0);
  };
  const hint =
    seats.length > 0
      ? "An existing channel gets these seats too."
      : "An existing channel's quota is replaced.";
  openDialog("Keep for a channel", submitButton("Save channel"), submit, [
    h(
      "p",
      "muted",
      "Only the counter or an API client that names the channel can sell these places.",
    ),
    placeFields(availability, seats, availability.map.zones),
    field("Channel name", { name: "channel", required: true, maxlength: 64 }, hint),
    field(
      "On general sale from (optional)",
      { name: "release_at", type: "datetime-local" },
      timeZone,
    ),
  ]);
}

/** @param {Availability} availability @param {boolean} mayEdit */
export function channelList(availability, mayEdit) {
  const list = h("div");
  const card = panel("Channels", list);
  const [timeZone] = availability.show.time_zones;
  /** @param {{name: string}} channel */
  const remove = ({ name }) =>
    form(
      () => write("DELETE", pathOf(availability, name)).then(() => availability.refresh(0)),
      submitButton("Remove", "secondary"),
    );
  let drawn = "";
  availability.subscribe(() => {
    const { channels } = staffMap(availability);
    if (drawn === JSON.stringify(channels)) return;
    drawn = JSON.stringify(channels);
    card.hidden = channels.length === 0;
    const content = table(
      "Channels",
      [
        { label: "Name", cell: (it) => it.name },
        { label: "Places", cell: (it) => describePlaces(availability, it, it.quota) },
        { label: "Used", cell: (it) => `${it.used}`, numeric: true },
        { label: "On general sale", cell: (it) => dateAndTime(it.release_at, timeZone) || "Never" },
        ...(mayEdit ? [{ label: "Action", cell: remove }] : []),
      ],
      channels,
    );
    fill(list, content);
  });
  return card;
}
