// How a manifest notices that its trip changed while its bookings were read.

import assert from "node:assert/strict";
import { test } from "node:test";

import { GetTripRequest, GetTripResponse } from "../dist/generated/seatgrid/v1/inventory.js";
import { ListHoldsResponse } from "../dist/generated/seatgrid/v1/management.js";
import { scripted } from "./scripted.mjs";

test("a manifest starts again if the seats change, and never lists them", async (t) => {
  const { client, answers } = await scripted(t);
  const namesIds = [1n, 2n, 2n, 2n];
  const listedSeats = ["old", "new"];
  const requests = [];
  answers.GetTrip = (body) => {
    requests.push(GetTripRequest.decode(body));
    return GetTripResponse.create({ tripId: "coach", namesId: namesIds.shift() });
  };
  answers.ListHolds = () => ListHoldsResponse.create({ holds: [{ seats: [listedSeats.shift()] }] });
  const { trip, bookings } = await client.manifest({ tripId: "coach" });
  assert.deepEqual([trip.namesId, bookings.map(({ seats }) => seats)], [2n, [["new"]]]);
  assert.deepEqual(
    requests.map(({ seats }) => seats),
    [false, false, false, false],
  );
});
