"""Events, shows, prices and search."""

from pathlib import Path

import pytest

from harness.client import invalid, not_found, ok, refused, unique
from harness.order import Order
from harness.shop import PRICES, performance, stops
from harness.waiting import from_now, until, until_equal

SAMPLES = Path(__file__).parents[3] / "samples"


def ids(client, path, **query):
    return [item["id"] for item in ok(client.get(path, **query))]


def test_event_lifecycle(shop):
    event = shop.organizer.event(description="Two hours")
    path = f"events/{event['slug']}"
    assert ok(shop.public.get(path)) == event
    assert (event["status"], event["max_per_user"]) == ("published", 4)
    refused(shop.admin.post("events", slug=event["slug"], name="Copy"), 409, "CONFLICT")
    ok(shop.organizer.put(path, name="Matinee", max_per_user=2))
    assert ok(shop.public.get(path))["name"] == "Matinee"
    show = shop.organizer.show(event)
    assert (show["event_id"], show["title"], show["min_price"]) == (event["id"], "Matinee", 4500)
    assert ids(shop.public, f"{path}/shows") == [show["id"]]
    ok(shop.organizer.put(path, max_per_user=3))
    assert ok(shop.inventory(show).get("seats"))["rules"]["max_seats_per_buyer"] == 3
    ok(shop.organizer.delete(path))
    not_found(shop.public.get(path))
    not_found(shop.public.get(f"shows/{show['id']}"))
    not_found(shop.user().reserve(show, "1A"))


def test_event_with_live_bookings_is_kept(shop):
    event = shop.organizer.event()
    path, order = f"events/{event['slug']}", Order(shop, shop.organizer.show(event))
    refused(shop.organizer.delete(path), 409, "CONFLICT")
    order.buy()
    refused(shop.organizer.delete(path), 409, "CONFLICT")
    ok(order.cancel())
    ok(shop.organizer.delete(path))
    order.assert_refunded()


def test_organisation_sells_an_event(shop):
    org = shop.org()
    creator, slug = org.hire("manager"), unique("gala")
    event = ok(creator.post("catalog/events", slug=slug, name="Gala", status="draft"), 201)
    refused(shop.organizer.post("events", slug=slug, name="Copy"), 409, "CONFLICT")
    show = ok(org.owner.post(f"catalog/events/{slug}/shows", **performance()), 201)
    assert show["trip_id"].startswith(org.trip_prefix)
    [listed] = ok(org.owner.get("catalog/trips", event_id=event["id"]))
    assert (listed["id"], listed["state"], listed["title"]) == (show["id"], "hidden", "Gala")
    not_found(creator.get(f"events/{slug}"))
    ok(org.owner.put(f"catalog/events/{slug}", status="published"))
    Order(shop, show).buy().assert_booked()


def test_drafts_are_private(new_shop, backend):
    shop = new_shop(backend)
    event, user = shop.organizer.event(status="draft"), shop.user()
    show = shop.organizer.show(event)
    paths = [f"events/{event['slug']}{tail}" for tail in ("", "/shows")]
    on_sale = [f"shows/{show['id']}{tail}" for tail in ("", "/zones", "/seats", "/changes")]
    for client in (shop.organizer, shop.admin):
        assert ids(client, "events") == [event["id"]]
        assert all(ok(client.get(path)) for path in paths)
    for client in (shop.public, user, shop.staff("organizer")):
        assert ids(client, "events") == ids(client, "shows") == []
        for path in paths + on_sale:
            not_found(client.get(path))
    not_found(user.reserve(show, "1A"))
    not_found(user.post("bookings/reserve", trip_id=show["trip_id"], seats=["1A"]))
    ok(shop.organizer.put(paths[0], name=event["name"], status="published"))
    until_equal(lambda: ids(shop.public, "shows"), [show["id"]])
    ok(user.reserve(show, "1A"), 201)


def test_sale_rules_of_an_event(shop):
    organizer, user = shop.organizer, shop.user()
    early = organizer.show(organizer.event(sale_start_at=from_now(days=1)))
    refused(user.reserve(early, "1A"), 403, "SALE_NOT_OPEN")
    event = organizer.event(max_per_user=2)
    for show in (organizer.show(event), organizer.show(event)):
        ok(user.reserve(show, "1A", "1B"), 201)
        refused(user.reserve(show, "1C"), 409, "MAX_PER_USER_EXCEEDED")


def test_zone_prices_and_availability_depend_on_the_stops(shop):
    show = shop.show()
    assert ok(shop.public.get(f"shows/{show['id']}")) == show
    assert show["event_id"] is None
    shop.inventory(show).hold("9A", from_stop=0, to_stop=1)

    def zones(**query):
        listed = ok(shop.public.get(f"shows/{show['id']}/zones", **query))
        return {z["name"]: (z["price"], z["total"], z["available"]) for z in listed}

    until_equal(zones, {"Standard": (1500, 32, 32), "First": (4000, 2, 1), "Floor": (1500, 10, 10)})
    assert zones(from_stop=1, to_stop=2)["First"] == (3500, 2, 2)


def test_search_and_paging(shop):
    word = unique("Zürich")
    later, sooner, _departed = (
        shop.show(title=f"{word} express", stops=stops(hour, hour + 1, hour + 2))
        for hour in (48, 24, -24)
    )

    def search(q=word, **query):
        return ids(shop.public, "shows", q=q, **query)

    assert search(f"riverside {word.upper()}") == [sooner["id"], later["id"]]
    assert search(starts_after=from_now(hours=36)) == [later["id"]]
    assert search(starts_before=from_now(hours=36)) == [sooner["id"]]
    assert search(trip_id=later["trip_id"]) == [later["id"]]
    for absent in ("elsewhere", "%", "_", "\\"):
        assert search(f"{word} {absent}") == []
    page = shop.public.get("shows", q=word, page=2, per_page=1)
    assert ok(page) == [later]
    assert page.json()["meta"] == {"page": 2, "per_page": 1, "total": 2}


def test_a_short_word_is_not_taken_for_a_part_with_an_umlaut(shop):
    venue, names = unique("hall"), ["Joe", "John", "Summer", "Köln-Süd"]
    events = [shop.organizer.event(name=name, venue=venue) for name in names]
    joe, _, _, south = (shop.organizer.show(event)["id"] for event in events)
    for word, found in {
        "Joe": [joe],
        "Sue": [],
        "%": [],
        "Sued": [south],
        "Koeln": [south],
        "Koeln-Sued": [south],
    }.items():
        assert ids(shop.public, "shows", q=f"{venue} {word}") == found, word


def test_search_by_venue(shop):
    venue = unique("hall")
    show = shop.organizer.show(shop.organizer.event(venue=venue))
    assert ids(shop.public, "shows", q=venue) == [show["id"]]


@pytest.mark.parametrize(
    "change",
    [
        {"currency": "EURO"},
        {"prices": []},
        {"prices": [{"amount": -1}]},
        {"prices": [{"amount": 2**62, "per_leg": 2**62}]},
        {"prices": [{"zone": "First", "amount": 1}]},
        {"prices": [{"amount": 1}, {"zone": "Roof", "amount": 1}]},
        {"ends_at": "2001-01-01T00:00:00Z"},
        {"layout": {"name": "Empty"}},
    ],
    ids=str,
)
def test_invalid_show_opens_no_trip(sqlite_shop, change):
    path = f"events/{sqlite_shop.organizer.event()['slug']}/shows"
    trips = ids_of_trips(sqlite_shop)
    invalid(sqlite_shop.organizer.post(path, **performance(**change)))
    assert ids(sqlite_shop.public, path) == []
    assert ids_of_trips(sqlite_shop) == trips


def ids_of_trips(shop):
    return {trip["trip"] for trip in shop.cluster.cli("trip", "list")["trips"]}


def test_only_an_existing_unpublished_trip_can_be_published(shop):
    body = {"currency": "EUR", "prices": PRICES}
    assert shop.admin.post("shows", trip_id="missing", **body).status_code == 404
    refused(shop.admin.post("shows", trip_id=shop.show()["trip_id"], **body), 409, "CONFLICT")


def test_gtfs_trips_are_published_and_sold(new_shop, backend):
    shop, day = new_shop(backend), from_now(days=7)[:10]
    feed = "gtfs", SAMPLES / "gtfs", "--layout", SAMPLES / "layouts/train-ice-like.json"
    shop.cluster.cli("trip", "import", *feed, "--from=2026-12-01", "--days=1", "--shift-to", day)
    prices = "--currency=EUR", "--price=19.90", "--per-leg=4", "--zone-price=First=39.90"
    for _ in range(2):
        shop.run("trip", "publish", "--prefix=n1-", *prices)
    shows = until(lambda: ok(shop.public.get("shows")))
    assert {show["trip_id"] for show in shows} == {f"n1-north@{day}", f"n1-south@{day}"}
    zones = ok(shop.public.get(f"shows/{shows[0]['id']}/zones", from_stop=0, to_stop=1))
    assert {"First": 4390, "Second": 2390}.items() <= {z["name"]: z["price"] for z in zones}.items()
    free = [s for s in ok(shop.inventory(shows[0]).get("seats"))["seats"] if s["state"] == "free"]
    Order(shop, shows[0], seat=free[0]["name"]).buy().assert_booked()
