"""A consumer that has delivered changes which a restore then loses. These run on virtual time."""

import asyncio

import pytest
from mock_cluster import failure, story

import seatgrid as sg
from seatgrid.v1 import feed_pb2

#: The first offset after the restore.
RESTORED = 1 << 40


class Feed:
    """One shard's feed with the changes 0 and 1, and its group."""

    def __init__(self, cluster):
        self.cluster, self.offsets, self.committed = cluster, [0, 1], 0
        self.epoch, self.is_taken = 1, False
        #: The offsets that have expired, with the `field` of their refusal.
        self.expired = {}
        #: The offsets that were checked, and whether a check fails.
        self.checks, self.is_check_failing = [], False
        methods = {"DescribeFeed": self.describe, "UpdateGroup": self.update, "ReadFeed": self.read}
        cluster.answer = lambda seen: methods[seen.method](seen)

    def restore(self, field="history"):
        """Goes back to before change 1, and ends the lease."""
        self.offsets, self.committed, self.expired = [0, RESTORED], 1, {2: field}
        self.epoch += 1

    def describe(self, seen):
        other = {"name": "tickets", "consumer": "other", "lease_until_ms": 1 << 50}
        seen.grant(shards=[{"groups": [other] if self.is_taken else []}])

    def update(self, seen):
        request = seen.request
        if request.action == feed_pb2.GROUP_ACTION_COMMIT:
            if request.epoch != self.epoch:
                seen.refuse("GROUP_FENCED", is_final=True)
                return
            self.committed = max(self.committed, request.cursor.offset)
        seen.grant(group={"offset": self.committed, "epoch": self.epoch})

    def read(self, seen):
        offset, is_check = getattr(seen.request, "from").offset, not seen.request.wait_ms
        is_check &= seen.request.max_changes == 1
        if is_check and self.is_check_failing:
            seen.refuse("UNAVAILABLE")
            return
        if is_check:
            self.checks.append(offset)
        changes = [{"offset": it} for it in self.offsets if it >= offset]
        if offset in self.expired:
            seen.refuse("CURSOR_EXPIRED", field=self.expired[offset], available=RESTORED)
        elif changes or is_check:
            seen.grant(changes=changes, next_offset=self.offsets[-1] + 1)
        # Otherwise the read waits for ever, as during an outage.


async def consuming(world):
    """Returns when the consumer has committed both changes, and waits for more."""
    feed, client = Feed(world.cluster()), await world.connect(deadline=60, attempt_timeout=60)
    consumer = client.consumer("tickets", lease=1)
    assert await take(consumer) == [0, 1]
    await asyncio.sleep(0.01)
    return feed, client, consumer


async def take(consumer):
    async with await anext(consumer) as delivery:
        return [it.offset for it in delivery.changes]


@story
async def test_a_lost_change_is_reported_once_after_the_lease_has_ended(world):
    feed, _, consumer = await consuming(world)
    feed.restore()
    error = await failure(anext(consumer), sg.CursorExpiredError)
    assert (error.shard, error.first_offset, error.lost_history) == (0, RESTORED, True)
    assert await take(consumer) == [RESTORED]
    assert feed.checks == [2]


@story
async def test_nothing_is_delivered_until_the_check_has_succeeded(world):
    feed, _, consumer = await consuming(world)
    feed.restore()
    feed.is_check_failing = True
    taking = asyncio.create_task(anext(consumer))
    await asyncio.sleep(130)
    assert not taking.done()
    feed.is_check_failing = False
    await failure(taking, sg.CursorExpiredError)


@pytest.mark.parametrize("expired", [{}, {2: ""}], ids=["retained", "past the retention"])
@story
async def test_a_new_lease_continues_if_no_delivered_change_is_lost(world, expired):
    feed, _, consumer = await consuming(world)
    feed.offsets, feed.committed, feed.expired = [3], 3, expired
    feed.epoch += 1
    assert await take(consumer) == [3]
    assert feed.checks == [2]


@story
async def test_a_consumer_without_a_shard_checks_when_the_history_grows(world):
    feed, client, consumer = await consuming(world)
    feed.restore()
    feed.is_taken = True
    await asyncio.sleep(5)
    assert feed.checks == []
    feed.cluster.history = 1
    await client.history()
    assert (await failure(anext(consumer), sg.CursorExpiredError)).lost_history
