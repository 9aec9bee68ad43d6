"""Generated and derived ids."""

import subprocess
import sys
import time
from uuid import UUID

from seatgrid import commands, new_id


def test_a_burst_of_ids_has_distinct_standard_uuids_with_the_present_time():
    began = time.time_ns() // 1_000_000
    ids = [new_id() for _ in range(20_000)]
    ended = time.time_ns() // 1_000_000
    assert len(set(ids)) == len(ids)
    assert {(type(it), it.version) for it in ids} == {(UUID, 7)}
    assert all(began <= it.int >> 80 <= ended for it in ids)


def test_a_fork_without_pythons_hooks_gets_other_random_bits():
    program = """
import ctypes, os, seatgrid
seatgrid.new_id()
is_parent = ctypes.PyDLL(None).fork()
os.write(1, seatgrid.new_id().bytes[-4:])
if is_parent:
    os.wait()
"""
    printed = subprocess.check_output([sys.executable, "-c", program], timeout=120)
    assert len(printed) == 8
    assert printed[:4] != printed[4:]


def test_the_ids_that_a_batch_derives_never_change():
    parts = [commands.hold("trip", seat) for seat in ("1A", "1B")]
    commands.batch(parts, command_id="0190f3a2-7b1c-7fff-bfff-ffffffffffff")
    assert [str(it.id) for it in parts] == [
        "67c9da95-55d1-89f7-a29f-793e68e8ba99",
        "9c4c960c-00e6-8662-accb-0666c03b97c1",
    ]
