"""Compares the edge's CPU time for finding an order among some orders and ten times as many.

All orders belong to one organisation, in SQLite. Each has its own buyer, and a trip has 50.
"""

import argparse
import asyncio
from functools import partial
from pathlib import Path

from deployment import BenchmarkError, check, deploy, verdict
from history import BACKGROUND_S, SETTINGS, TARGET, cost
from history_requests import ACCOUNT, Requests
from history_rows import ID, NEWEST_MS, TRIP, Copies
from main import positive

ORDERS_PER_TRIP = 50
# A million orders span 12 days, so that no purge runs during the measurement.
AT = f"({NEWEST_MS} - n * 1000)"


def fill(requests: Requests, numbers: range) -> None:
    database, booking = requests.edge.database, requests.ids["bookings"]
    database.executescript("PRAGMA journal_mode = OFF")
    with database:
        past = {"trip_id": TRIP, "trip_state": "'removed'", "starts_at": AT, "listed_until": AT}
        trips = Copies(database, booking, numbers[::ORDERS_PER_TRIP])
        trips.add("shows", "id = :show", "id", sequence="0", **past)
        orders = Copies(database, booking, numbers)
        orders.add("users", "id = :user", "id login email_index")
        # The first copies share the trip of the real order.
        other = ID.replace(", n)", f", n - (n - 1) % {ORDERS_PER_TRIP})")
        orders.add_orders(show=f"iif(n < {ORDERS_PER_TRIP}, :show, {other})", user=ID, at=AT)
        paid = "order_id = :booking AND kind = 'paid'"
        orders.add("order_events", paid, "order_id booking_id", seq="-n")
    database.executescript("PRAGMA journal_mode = WAL")


async def measure(requests: Requests, repeats: int) -> dict[str, float]:
    order, show = requests.ids["bookings"], requests.ids["shows"]
    reference = (await requests.send("GET", f"orders/{order}"))["data"]["reference"]

    async def find(query: str) -> None:
        reply = await requests.send("GET", f"operator/orders{query}")
        check(order in str(reply["data"]), f"{query} does not find the order")

    queries = {
        "by reference": f"?q={reference}",
        "by e-mail address": f"?q={ACCOUNT['email']}",
        "by trip": f"?show_id={show}",
        "by name on a trip": f"?show_id={show}&q=passenger",
        "newest orders": "",
        "open the order": f"/{reference}",
        "its history": f"/{reference}/history",
    }
    await asyncio.sleep(BACKGROUND_S)
    edge = requests.edge
    return {name: await cost(edge, partial(find, it), repeats) for name, it in queries.items()}


async def main(args: argparse.Namespace) -> None:
    binary, count = args.binary.resolve(), args.trips * ORDERS_PER_TRIP
    total = count * 10
    async with deploy(binary, nodes=1, settings=SETTINGS, shards=2) as edge:
        requests, costs = Requests(edge), []
        await requests.prepare()
        order = requests.ids["bookings"]
        names = [{"ticket_id": f"{order}.1", "name": "Named Passenger"}]
        await requests.post(f"operator/orders/{order}/correct", names=names)
        edge.database.executescript("PRAGMA cache_size = -262144; PRAGMA synchronous = OFF")
        for numbers in range(1, count + 1), range(count + 1, total + 1):
            async with edge.stopped():
                fill(requests, numbers)
            costs.append(await measure(requests, args.repeats))
    print(f"{'CPU ms, by orders':<24}{count:>10,}{total:>12,}{'ratio':>8}")
    for name, small in costs[0].items():
        ratio = costs[1][name] / small
        figures = f"{small:>10.1f}{costs[1][name]:>12.1f}{ratio:>8.2f}"
        print(f"{name:<24}{figures}  {verdict(ratio <= TARGET)}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser("edge/bench/run orders", description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--trips", type=positive, default=2000, help="of the smaller database")
    parser.add_argument("--repeats", type=positive, default=21, help="of each request")
    try:
        asyncio.run(main(parser.parse_args()))
    except (BenchmarkError, FileNotFoundError) as error:
        raise SystemExit(f"error: {error}") from None
