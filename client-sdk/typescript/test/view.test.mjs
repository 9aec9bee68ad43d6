import assert from "node:assert/strict";
import { after, test } from "node:test";

import { SeatMapView } from "seatgrid";

import { COACH, startNode } from "./node.mjs";
import { BUS, fixtures, seeded } from "./support.mjs";

const { client, stop } = await startNode();
const { openTrip, book } = fixtures(client);
after(stop);

const LAYOUTS = [
  COACH,
  BUS,
  { ...COACH, rows: COACH.rows.toReversed() },
  {
    name: "Van",
    zones: [{ name: "Economy" }, { name: "Aisle", capacity: 6 }],
    rows: COACH.rows.slice(1),
  },
];
const ROUTES = ["ABCD", "XABCD", "ABXCD", "ACD"].map((route) => [...route]);

/** Returns a view, and a function that applies events until the view has reached a trip's state. */
function follow(tripId, subscription) {
  const view = new SeatMapView(tripId);
  const events = [];
  const reach = async ({ version, incarnation }) => {
    while (view.trip.version < version || view.trip.incarnation < incarnation) {
      const { value } = await subscription.next();
      for (const event of value.changes ?? [value]) if (view.apply(event)) events.push(event);
    }
  };
  return { view, events, reach };
}

async function snapshotOf(query) {
  for await (const event of client.watch(query)) return event;
}

function randomCommand({ below, pick }, trip) {
  const { tripId, seats, stops, zones, owners } = trip;
  const from = below(stops.length - 1);
  const legs = { from, to: from + 1 + below(stops.length - 1 - from) };
  // Without the names id, legs are refused once an update has changed what they mean.
  const ride = { tripId, legs, ifNames: trip.namesId };
  const party = { ...ride, quantity: 1 + below(3), buyerId: pick(["ada", "grace"]) };
  const standing = { ...party, zone: zones[1].zone };
  const { holdId, seatNumbers = [], state } = pick(owners) ?? {};
  const owner = { tripId, holdId };
  const give = seatNumbers.slice(0, 1).map((number) => seats[number].name);
  const part = pick([{}, give.length > 0 ? { seats: give } : { quantity: 1 }]);
  const swap = ["swap", { ...owner, give, take: [pick(seats).name] }];
  const held = [
    swap,
    ...["extend", "beginPayment", "confirm", "confirm", "release"].map((method) => [method, owner]),
  ];
  const byState = {
    HELD: held,
    PAYING: held,
    SOLD: [swap, ["cancel", { ...owner, ...part }], ["transfer", { ...owner, buyerId: "alan" }]],
    BLOCKED: [["unblock", { tripId, blockId: holdId, ...part }]],
  };
  if (state && below(3) > 0) return pick(byState[state]);
  const layout = pick(LAYOUTS);
  const update = pick([
    { layout },
    { stops: pick(ROUTES) },
    { layout, stops: pick(ROUTES) },
    { capacities: [{ zone: standing.zone, capacity: 4 + below(8) }] },
    { block: { seats: [pick(seats).name], legs }, ifNames: trip.namesId },
    { otherZones: [{ newZone: standing.zone }] },
  ]);
  return pick([
    ["holdBest", party],
    ["holdQuantity", standing],
    ["joinWaitlist", party],
    [
      "block",
      {
        ...pick([standing, { ...ride, seats: [pick(seats).name, pick(seats).name] }]),
        reason: "crew",
      },
    ],
    ["updateTrip", { tripId, [pick(["force", "displace"])]: true, ...update }],
    ["setChannel", { tripId, channel: { name: "office", seats: [pick(seats).name] } }],
  ]);
}

async function assertEqualsNode(followers, tripId) {
  const { trip } = await snapshotOf({ tripId, withOwners: true });
  const ranges = [undefined, ...trip.stops.slice(1).map((_, from) => ({ from, to: from + 1 }))];
  const reads = await Promise.all(
    ranges.map((legs) => client.getTrip({ tripId, legs, seats: true })),
  );
  for (const { view, reach } of followers) {
    await reach(trip);
    assert.deepEqual({ ...trip, ...view.trip }, { ...trip, removed: false });
    assert.deepEqual(view.owners, new Map(trip.owners.map((owner) => [owner.holdId, owner])));
    for (const [index, legs] of ranges.entries()) {
      const { seats, zones, totals } = reads[index];
      assert.deepEqual(
        [view.seats(legs), view.zones(legs), view.totals(legs)],
        [seats, zones, totals],
      );
    }
  }
  return trip;
}

test("views of a watch and of the feed equal the node on every leg after every step", async () => {
  const tripId = "random";
  const fed = follow(tripId, await client.tailFeed("end"));
  await openTrip({ tripId, stops: ROUTES[0] });
  const watched = follow(tripId, client.watch({ tripId, withOwners: true }));
  const random = seeded();
  const compare = () => assertEqualsNode([fed, watched], tripId);
  const kinds = ["UPDATED", "SWAPPED_IN", "TRANSFERRED", "UNBLOCKED", "PAYMENT_BEGUN"];
  const unseen = () => kinds.filter((kind) => !fed.events.some((event) => event.kind === kind));
  for (let step = 0; step < 400 || (step < 2_000 && unseen().length > 0); step++) {
    const [method, request] = randomCommand(random, await compare());
    await client[method](request).catch((error) => assert.match(error.kind, /refused|invalid/));
  }
  for (const action of ["FREEZE", "THAW"]) await client.setSale({ tripId, action }).then(compare);
  await client.cancelTrip({ tripId, displace: true }).then(compare);
  assert.deepEqual(unseen(), []);
});

test("views follow a party through a gap, another zone and a cancel", async () => {
  const tripId = "displaced";
  const fed = follow(tripId, await client.tailFeed("end"));
  const layout = { ...COACH, rows: [{ places: ["1A", "1B"] }] };
  await openTrip({ tripId, layout, stops: ROUTES[0] });
  const followers = [fed, follow(tripId, client.watch({ tripId, withOwners: true }))];
  const held = await book({ tripId, seats: ["1A", "1B"] });
  const update = async (fields) => {
    const receipt = await client.updateTrip({ tripId, displace: true, ...fields });
    await assertEqualsNode(followers, tripId);
    return receipt;
  };
  const legs = { from: 1, to: 2 };
  const { blockId } = await update({ block: { seats: ["1A", "1B"], legs } });
  assert.deepEqual([fed.view.totals(legs).sold, fed.view.totals({ from: 2, to: 3 }).sold], [0, 2]);
  await update({ otherZones: [{ newZone: "Standing" }] });
  assert.equal(fed.view.zones(legs)[1].totals.sold, 2);
  await client.cancel({ tripId, holdId: held.holdId, quantity: 1 });
  await update({ unblock: [blockId] });
  assert.equal(fed.view.totals(legs).sold, 1);
});

test("views follow exchanges that share places, and a trade", async () => {
  const tripId = "exchanged";
  const fed = follow(tripId, await client.tailFeed("end"));
  await openTrip({ tripId, stops: ROUTES[0] });
  const followers = [fed, follow(tripId, client.watch({ tripId, withOwners: true }))];
  const checked = async (call) => {
    const result = await call;
    await assertEqualsNode(followers, tripId);
    return result;
  };
  const extendRide = async (places, part) => {
    const old = await checked(book({ tripId, ...places, legs: { from: 1, to: 2 } }));
    const request = { parts: [{ tripId, ...part }], replaces: [old] };
    await checked(client.releaseBundle(await checked(client.holdExchange(request))));
    const held = await checked(client.holdExchange(request));
    await checked(client.beginBundlePayment(held));
    return (await checked(client.confirmBundle(held))).parts[0];
  };
  const zone = "Standing";
  await extendRide({ zone, quantity: 8 }, { type: "holdQuantity", zone, quantity: 10 });
  const pair = await extendRide({ seats: ["1A", "1B"] }, { type: "hold", seats: ["1B", "1C"] });
  const single = await book({ tripId, seats: ["1A"] });
  const swap = ({ holdId }, give, take) => ({ type: "swap", tripId, holdId, give, take });
  await checked(client.swap(swap(pair, ["1B", "1C"], ["1C", "1D"])));
  const commands = [swap(pair, ["1C"], ["1A"]), swap(single, ["1A"], ["1C"])];
  await checked(client.batch({ tripId, commands }));
  assert.equal(fed.view.ownersOf("1C")[0].holdId, single.holdId);
});

test("a view follows a reopened trip, skips repeated changes and refuses a gap", async () => {
  const tripId = "reopened";
  const fed = follow(tripId, await client.tailFeed("end"));
  await book({ tripId: await openTrip({ tripId }), seats: ["1A"] });
  const { incarnation } = await client.getTrip({ tripId });
  const { version } = await client.deleteTrip({ tripId, archive: true, force: true });
  await fed.reach({ version, incarnation });
  assert.deepEqual([fed.view.trip.removed, fed.view.owners.size], [true, 0]);
  await book({ tripId: await openTrip({ tripId, layout: BUS }), seats: ["1-1"] });
  await assertEqualsNode([fed], tripId);
  assert.ok(fed.events.every((change) => !fed.view.apply(change)));
  const late = new SeatMapView(tripId);
  assert.throws(() => late.apply(fed.events.at(-1)), { code: "VERSION_MISMATCH" });
  const withoutOwners = await snapshotOf({ tripId });
  assert.throws(() => late.apply(withoutOwners), /withOwners/);
});

test("the feed shows two bookings of a seat on their own legs after a stop is added", async () => {
  const tripId = "extended";
  const fed = follow(tripId, await client.tailFeed("end"));
  const request = { tripId, seats: ["1A"], legs: { from: 0, to: 1 } };
  await openTrip({ tripId, stops: ["A", "B", "C"] });
  await book({ ...request, buyerId: "ada" });
  await client.updateTrip({ tripId, stops: ["X", "A", "B", "C"] });
  await book({ ...request, fromStop: "X", toStop: "A", buyerId: "grace" });
  await assertEqualsNode([fed], tripId);
  const owners = fed.view.ownersOf("1A").map(({ buyerId, legs }) => `${buyerId} ${legs.from}`);
  assert.deepEqual(owners, ["grace 0", "ada 1"]);
  assert.equal(fed.view.seat("1A", { from: 2, to: 3 }).state, "FREE");
  assert.throws(() => fed.view.seats({ from: 2, to: 4 }), { code: "INVALID_LEGS" });
});

test("a large layout reaches only the readers that ask for it", async () => {
  const tripId = "stadium";
  const plain = follow(tripId, await client.tailFeed("end"));
  const asking = [
    follow(tripId, await client.tailFeed("end", { largeLayouts: true })),
    follow(tripId, await client.consumer({ group: "maps", start: "end", largeLayouts: true })),
  ];
  const row = (_, row) => ({ places: Array.from({ length: 100 }, (_, at) => `${row}-${at}`) });
  await openTrip({ tripId, layout: { ...COACH, rows: Array.from({ length: 101 }, row) } });
  await assert.rejects(plain.reach(await assertEqualsNode(asking, tripId)), /largeLayouts/);
});
