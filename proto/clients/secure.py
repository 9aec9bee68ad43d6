"""Books a seat over mutual TLS and another with a token, and checks what is rejected.

Usage: secure.py HOST:PORT CERTS_DIR TOKEN_FILE
"""

import sys
import uuid
from pathlib import Path

import grpc
from conformance import failure
from reflect import Inventory


def book(node: Inventory, seat: str) -> None:
    hold = {"trip_id": "coach-101", "hold_id": uuid.uuid4().bytes}
    node.call("Hold", **hold, seats=[seat])
    node.call("Confirm", **hold)


def main() -> None:
    endpoint, certs, token = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]).read_text().strip()
    ca = (certs / "ca.crt").read_bytes()

    def with_certificate(name: str) -> Inventory:
        key, chain = ((certs / f"{name}.{suffix}").read_bytes() for suffix in ("key", "crt"))
        return Inventory(endpoint, credentials=grpc.ssl_channel_credentials(ca, key, chain))

    book(with_certificate("edge"), "6A")
    bearer = grpc.access_token_call_credentials(token)
    signed = grpc.composite_channel_credentials(grpc.ssl_channel_credentials(ca), bearer)
    book(Inventory(endpoint, credentials=signed), "6B")
    assert with_certificate("edge").call("GetTrip", trip_id="coach-101").totals.sold >= 2
    monitor = with_certificate("monitor")
    for denied in [
        failure(monitor, "GetTrip", trip_id="coach-101"),
        failure(monitor, "Hold", trip_id="coach-101", hold_id=uuid.uuid4().bytes, seats=["6C"]),
    ]:
        assert denied == ("PERMISSION_DENIED", "PERMISSION_DENIED"), denied
    print("python: booked over mutual TLS and with a token; the monitor cannot read or book")


if __name__ == "__main__":
    main()
