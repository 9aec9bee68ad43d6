from dataclasses import replace

import pytest

from seatgrid import Client, Code, CursorExpiredError, RefusedError, Trip


def test_a_client_that_outlives_a_restore_misses_nothing_silently(
    node, client, trip, cli, patient, tmp_path
):
    shard, history = client.shard_of(trip), client.history()
    assert cli("--timeout=60s", "backup", "create", tmp_path / "copy").returncode == 0
    with Client(node.endpoint, options=replace(patient, history=history)) as pinned:
        pinned.hold(trip, ["1A"])
        pinned.hold(trip, ["1B"])
        lost = client.read_feed(shard, "end").next_offset
        with client.watch(trip) as watch:
            before = next(watch).version
            node.restore(tmp_path / "copy")
            client.hold(trip, ["1A"])
            snapshot = next(watch)
            assert isinstance(snapshot, Trip)
            assert snapshot.version == watch.version < before
        assert client.history() > history
        with pytest.raises(RefusedError) as refusal:
            pinned.hold(trip, ["1B"])
        assert refusal.value.code is Code.HISTORY_CHANGED
    with pytest.raises(CursorExpiredError) as expired:
        client.read_feed(shard, lost)
    assert expired.value.lost_history
