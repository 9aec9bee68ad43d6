"""Books seats until it is killed. Prints the trip, hold, start and end of each booking."""

import itertools
import sys
import time

from seatgrid import Client  # type: ignore[import-not-found]

with Client(sys.argv[1]) as client:
    for trip in itertools.cycle(sys.argv[2:]):
        began = time.time()
        booking = client.confirm(client.hold_best(trip, 1))
        print(trip, booking.id, began, time.time(), flush=True)
        time.sleep(0.01)
