"""Plans, availability bitmaps and their streams, and compression."""

import os
import random
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import httpx
import pytest

from harness.client import not_found, ok, unique
from harness.counter import Json
from harness.seating import (
    PickerToken,
    decoded,
    follow,
    free_indexes,
    free_names,
    picker_path,
    plan_seats,
    version,
)
from harness.shop import LAYOUT, REPLACEMENT, Shop, Trip
from harness.tickets import org_show
from harness.waiting import from_now, until, until_equal

ARENA = Path(__file__).parents[3] / "samples/layouts/arena-50000.json"


def hall(x: float) -> Json:
    places = [{"name": "é1", "label": "<1>", "at": [x, 0.25]}, {"name": "è2", "at": [40, -7]}]
    return {
        "name": "Hall",
        "zones": [{"name": "Stalls", "color": "#112233"}, {"name": "Pit", "capacity": 30}],
        "shapes": [{"kind": "standing", "zone": "Pit", "at": [0, -200], "size": [100, 50]}],
        "rows": [{"row": 1, "zone": "Stalls", "places": places}],
    }


def seating_of(trip: Trip) -> Json:
    path = picker_path(trip, "seating")
    return ok(PickerToken(trip).browser.get(path, min_version=version(trip)))


def test_a_plan_has_the_positions_of_its_layout(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip(trip_id="hall/7#1&a+b@é", layout=hall(-12.5))
    plan = ok(sqlite_shop.public.request("GET", seating_of(trip)["plan_url"]))
    seats = [(it["name"], it["label"], it["x"], it["y"]) for it in plan_seats(plan)]
    assert seats == [("é1", "<1>", -1250, 25), ("è2", "", 4000, -700)]
    assert plan["zones"] == [
        {"name": "Stalls", "color": "#112233", "capacity": None},
        {"name": "Pit", "color": None, "capacity": 30},
    ]
    assert [(it["kind"], it["zone"]) for it in plan["shapes"]] == [("standing", 1)]


def test_a_plan_is_addressed_by_its_content(postgres_shop: Shop) -> None:
    layout = LAYOUT | {"marks": {"berth_lower": ["1A"]}}
    trip, twin = postgres_shop.trip(layout=layout), postgres_shop.trip(layout=layout)
    url, cold = seating_of(trip)["plan_url"], postgres_shop.other_edge.public
    path = url.partition("?")[0]
    assert seating_of(twin)["plan_url"].startswith(f"{path}?")
    unknown = [cold.get(f"plans/{'0' * 32}", trip=name) for name in (trip.id, "absent")]
    not_found(unknown[0])
    assert unknown[0].text == unknown[1].text
    assert unknown[0].headers["Cache-Control"] == "no-store"
    response = cold.request("GET", url)
    assert response.headers["Cache-Control"] == "public, max-age=31536000, immutable"
    assert cold.header("If-None-Match", response.headers["ETag"]).request("GET", url).content == b""
    plan, listed = ok(response), ok(trip.get("seats"))["seats"]
    for seat, expected in zip(plan_seats(plan), listed, strict=True):
        names = {
            it for bit, it in enumerate(plan["attribute_names"]) if seat["attributes"] >> bit & 1
        }
        assert (seat["name"], names) == (expected["name"], set(expected["attributes"]))
        assert plan["zones"][seat["zone"]]["name"] == expected["zone"]
    trip.hold("1A")
    ok(trip.post("update", title="Renamed"))
    assert seating_of(trip)["plan_url"] == url
    ok(trip.post("update", capacities={"Floor": 11}))
    assert seating_of(trip)["plan_url"] != url


def random_change(trip: Trip, rng: random.Random, holds: list[Json]) -> None:
    legs = dict(zip(("from_stop", "to_stop"), sorted(rng.sample(range(3), 2)), strict=True))
    seat = f"{rng.randint(1, 8)}{rng.choice('ABCD')}"
    if holds and rng.random() < 0.4:
        command = rng.choice(["begin-payment", "confirm", "release", "cancel"])
        trip.command(rng.choice(holds), command)
    elif rng.random() < 0.15:
        trip.post("blocks", seats=[seat], **legs)
    else:
        places = rng.choice([{"seats": [seat]}] * 3 + [{"zone": "Floor", "quantity": 1}])
        if (reply := trip.post("holds", buyer_id="grace", **places, **legs)).is_success:
            holds.append(ok(reply, 201))


def test_deltas_add_up_to_a_fresh_snapshot(sqlite_shop: Shop) -> None:
    show, rng, holds = org_show(sqlite_shop), random.Random(1), []
    trip, public = sqlite_shop.inventory(show), f"shows/{show['id']}/seating"
    ok(trip.set_channel("agency", seats=["9A"]))
    views = [
        (sqlite_shop.public, public, {}),
        (sqlite_shop.public, public, {}),
        (sqlite_shop.public, public, {"from_stop": 1, "to_stop": 2}),
        (PickerToken(trip).browser, picker_path(trip, "seating"), {"from_stop": 0, "to_stop": 1}),
        (sqlite_shop.shared_org.owner, f"operator/seat-maps/{show['id']}/seating", {}),
    ]
    with ExitStack() as stack:
        streams = [stack.enter_context(follow(who, path, **legs)) for who, path, legs in views]
        until_equal(lambda: sqlite_shop.edge.metric("upstream_watches"), 1)
        for _ in range(3):
            for _ in range(16):
                random_change(trip, rng, holds)
            now = version(trip)
            for stream, (client, path, legs) in zip(streams, views, strict=True):
                fresh = ok(client.get(path, min_version=now, **legs))
                assert stream.reach(now) == decoded(fresh)
                free = {it["name"] for it in ok(trip.get("seats", **legs))["seats"]}
                free -= trip.taken(**legs).keys() | (set() if "states" in fresh else {"9A"})
                assert free_names(client, fresh) == free
        assert all(stream.kinds.count("delta") >= 3 for stream in streams)
        assert ["states" in stream.state for stream in streams] == [False] * 4 + [True]
    until_equal(lambda: sqlite_shop.edge.metric("upstream_watches"), 0)


def test_a_stream_follows_updates_and_ends_with_its_trip(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip(layout=hall(0))
    browser, path = PickerToken(trip).browser, picker_path(trip, "seating")
    with follow(browser, path) as stream:
        urls = [stream.state["plan_url"]]
        for layout in (hall(1), REPLACEMENT):
            ok(trip.post("update", layout=layout))
            urls.append(stream.reach(version(trip))["plan_url"])
        assert len(set(urls)) == 3
        assert stream.kinds == ["snapshot"] * 3
        assert len(stream.state["free"]) == len(plan_seats(ok(browser.request("GET", urls[2]))))
        ok(trip.post("sale", action="freeze"))
        assert not stream.reach(version(trip))["on_sale"]
        ok(trip.delete())
        reopened = sqlite_shop.trip(trip_id=trip.id)
        stream.drain()
    reopened.hold("1A")
    with follow(browser, path, min_version=2**63) as again:
        assert again.state["incarnation"] != stream.state["incarnation"]
        assert again.state["plan_url"] not in urls
        assert again.state["free"] == set(range(1, 34))


def test_a_stream_reports_the_start_of_the_sale(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip(rules={"sale_opens_at": from_now(hours=1)})
    with follow(PickerToken(trip).browser, picker_path(trip, "seating")) as stream:
        assert not stream.state["on_sale"]
        ok(trip.post("update", rules={"sale_opens_at": from_now(seconds=2)}))
        while not stream.state["on_sale"]:
            assert stream.step()
    trip.hold("1A")


def test_seat_maps_and_files_are_compressed_on_request(sqlite_shop: Shop) -> None:
    trip = sqlite_shop.trip()
    for path in (f"{trip.path}/seats", f"{trip.path}/snapshot", "/assets/js/main.js"):
        zipped = trip.gateway.header("Accept-Encoding", "br, GZIP;q=0.5").get(path)
        assert zipped.headers["Content-Encoding"] == "gzip"
        assert zipped.num_bytes_downloaded < len(zipped.content) / 2
        for codings in ("identity", "br, gzip; q=0.0"):
            client = trip.gateway.header("Accept-Encoding", codings)
            plain = client.get(path)
            assert "Content-Encoding" not in plain.headers
            assert plain.content == zipped.content
            assert plain.headers["Vary"] == zipped.headers["Vary"] == "accept-encoding"
        if tag := zipped.headers.get("ETag"):
            assert tag == f"W/{plain.headers['ETag']}"
            assert client.header("If-None-Match", tag).get(path).status_code == 304
    assert "Content-Encoding" not in sqlite_shop.register().headers


def answered(request: Callable[[], httpx.Response]) -> httpx.Response:
    """A debug build on a busy machine can time out on 50,000 seats."""
    return until(request, lambda reply: not reply.is_server_error)


@pytest.mark.skipif("SEATGRID_EXHAUSTIVE" not in os.environ, reason="needs SEATGRID_EXHAUSTIVE=1")
def test_the_half_sold_arena_is_small_on_the_wire(sqlite_shop: Shop) -> None:
    trip, layout = Trip(sqlite_shop.gateway, unique("arena")), ARENA.read_text()
    ok(answered(partial(trip.gateway.keyed().post, "trips", trip_id=trip.id, layout=layout)), 201)
    browser = PickerToken(trip).browser
    read = partial(browser.get, picker_path(trip, "seating"), min_version=2**63)
    plan = browser.request("GET", ok(answered(read))["plan_url"])
    seats = plan_seats(ok(plan))
    sold = random.Random(1).sample(range(len(seats)), len(seats) // 2)
    for start in range(0, len(sold), 1000):
        names = [seats[index]["name"] for index in sold[start : start + 1000]]
        ok(answered(partial(trip.keyed().post, "blocks", seats=names)), 201)
    seating = answered(read)
    assert free_indexes(ok(seating)) == set(range(50_000)) - set(sold)
    # A stream sends the snapshot without compression.
    assert len(seating.content) <= 15_000
    assert plan.num_bytes_downloaded <= 60_000
