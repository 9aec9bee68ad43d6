"""The chaos harness's payment stand-in, against the official `stripe` package."""

import json
from pathlib import Path

import pytest

from harness.processes import BINARY, seatgrid
from harness.stripe_types import check_event, check_object

CHAOS = Path(BINARY).with_name("seatgrid-chaos")


@pytest.mark.skipif(not CHAOS.exists(), reason="seatgrid-chaos is not built")
def test_objects_and_signed_events_have_stripes_types() -> None:
    states = set()
    for line in seatgrid("shop", "--provider-samples", program=CHAOS).stdout.splitlines():
        sample = json.loads(line)
        if subject := sample.get("object"):
            check_object(subject)
            states.add((subject["object"], subject["status"]))
        else:
            check_event(**sample)
    assert {("payment_intent", "canceled"), ("refund", "failed"), ("dispute", "lost")} <= states
