import os

from seatgrid import Client, RefusedError

with Client(os.environ.get("SEATGRID_ENDPOINTS", "127.0.0.1:7001")) as client:
    try:
        held = client.hold("coach-101", ["1A", "1B"], buyer="ada", ttl=300)
        print("booked", client.confirm(held).id)
    except RefusedError as refusal:
        print(refusal, "- try", refusal.alternatives)
