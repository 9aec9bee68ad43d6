"""Users join a waiting room over HTTP and must be admitted in arrival order.

All places are blocked while the users arrive, then released in rounds. After each round exactly
the earliest arrivals must have been admitted.
"""

import asyncio
import math
import time
from dataclasses import dataclass

from deployment import ZONE, Deployment, Show, User, check, wait_for

ROUNDS = 10
ADMITTED = "FROM queue_entries WHERE admitted_at IS NOT NULL"


@dataclass(frozen=True)
class Arrival:
    user: User
    ticket: int
    sent: float
    answered: float


async def join(edge: Deployment, show: Show, users: list[User], connections: int) -> list[Arrival]:
    """Returns the arrivals in ticket order."""
    pending, arrivals = iter(users), []

    async def send() -> None:
        for user in pending:
            sent = time.monotonic()
            place = await edge.call("POST", "queue/join", user.token, show_id=show.id)
            arrivals.append(Arrival(user, place["ticket"], sent, time.monotonic()))

    await asyncio.gather(*(send() for _ in range(connections)))
    return sorted(arrivals, key=lambda arrival: arrival.ticket)


def check_tickets(arrivals: list[Arrival]) -> None:
    """A join that was answered before another was sent must have the lower ticket."""
    check(len({arrival.ticket for arrival in arrivals}) == len(arrivals), "duplicate tickets")
    latest_sent = -math.inf
    for arrival in arrivals:
        check(arrival.answered >= latest_sent, f"ticket {arrival.ticket} was overtaken")
        latest_sent = max(latest_sent, arrival.sent)


async def check_admitted(edge: Deployment, show: Show, arrivals: list[Arrival], count: int) -> None:
    """Checks all users in the database, and the two at the boundary over HTTP."""
    query = edge.database.execute
    await wait_for("admission", lambda: query(f"SELECT COUNT(*) {ADMITTED}").fetchone()[0] >= count)
    admitted = [
        user for (user,) in query(f"SELECT user_id {ADMITTED} ORDER BY admitted_at, ticket")
    ]
    check(admitted == [a.user.id for a in arrivals[:count]], "not admitted in arrival order")
    for arrival, has_pass in zip(arrivals[count - 1 :], (True, False), strict=False):
        place = await edge.call("GET", f"queue/status?show_id={show.id}", arrival.user.token)
        check(bool(place.get("queue_token")) == has_pass, f"wrong queue status: {place}")


async def run(edge: Deployment, count: int, connections: int) -> None:
    users = edge.seed_users(count)
    show = await edge.open_show("queued", count, waiting_room=True)
    block = await edge.inventory(show, "blocks", zone=ZONE, quantity=count, reason="benchmark")

    start = time.monotonic()
    arrivals = await join(edge, show, users, connections)
    elapsed = time.monotonic() - start
    check_tickets(arrivals)
    print(f"{count:,} arrivals in {elapsed:.1f} s ({count / elapsed:,.0f}/s, Python client)")

    start, step = time.monotonic(), math.ceil(count / ROUNDS)
    for released in range(0, count, step):
        quantity = min(step, count - released)
        await edge.inventory(show, f"blocks/{block['block_id']}/unblock", quantity=quantity)
        await check_admitted(edge, show, arrivals, released + quantity)
    print(f"all admitted in arrival order, {step:,} per round, in {time.monotonic() - start:.1f} s")
