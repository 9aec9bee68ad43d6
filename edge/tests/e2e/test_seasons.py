"""Seasons: one price for the same places on several dates."""

from functools import partial

from harness.client import invalid, not_found, ok, refused
from harness.journey import Journey, org_show
from harness.order import Order
from harness.season import PRICES, new_season, season_request, weekly_shows
from harness.shop import REPLACEMENT, stops
from harness.waiting import until


class Ticket(Journey):
    """A season ticket is paid and audited like a journey."""

    def __init__(self, shop, season, user=None, **places):
        self.shop, self.shows, self.user = shop, season["shows"], user or shop.user()
        self.reserve = partial(
            self.user.keyed().post, f"season-tickets/{season['id']}/reserve", **places
        )
        self.reserved = ok(self.reserve(), 201)
        self.id, self.path = self.reserved["id"], f"journeys/{self.reserved['id']}"
        self.booking_ids = [booking["id"] for booking in self.reserved["bookings"]]


def shares(ticket):
    return [booking["amount"] for booking in ticket.bookings()]


def test_one_payment_buys_every_date_and_one_date_can_be_resold(shop):
    org = shop.org()
    shows = weekly_shows(org, 8)
    season = new_season(org, shows[::-1])
    assert [show["id"] for show in season["shows"]] == [show["id"] for show in shows]
    assert {"id": season["id"], "title": "Winter"} in ok(shop.public.get("season-tickets"))
    shop.inventory(shows[5]).book("1A")
    free = ok(shop.public.get(f"season-tickets/{season['id']}/availability"))
    assert ("1A" in free["free_seats"], len(free["free_seats"])) == (False, 33)
    taken = shop.user().post(f"season-tickets/{season['id']}/reserve", seats=["1A"])
    assert refused(taken, 409, "SEAT_TAKEN")["trip"] == 5
    assert shop.inventory(shows[0]).taken() == {}

    ticket = Ticket(shop, season, zone="Standard", quantity=1)
    assert ok(ticket.reserve(), 201) == ticket.reserved
    [(seat,)] = {tuple(booking["seats"]) for booking in ticket.bookings()}
    assert (seat != "1A", ticket.reserved["amount"]) == (True, 10_000)
    ticket.pay().assert_settled(*["confirmed"] * 8)
    date = ticket.booking_ids[2]
    ok(ticket.user.post(f"bookings/{date}/returns", tickets=[f"{date}.1"]))
    ticket.assert_settled("confirmed", "confirmed", "cancelled", *["confirmed"] * 5)
    assert shop.stripe.refunds(ticket.payment) == [1250]
    Order(shop, shows[2], seat=seat).buy().assert_booked()


def test_the_price_is_divided_to_the_cent_among_the_remaining_dates(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    shows = weekly_shows(org)
    season = new_season(org, shows)
    assert shares(Ticket(shop, season, zone="Floor", quantity=2)) == [2002, 2002, 2000]
    assert shares(Ticket(shop, season, seats=["9A", "1A"])) == [10_001, 10_000, 9_999]
    for cancelled, expected in ((0, [3333, 3333]), (1, [3333])):
        ok(shop.inventory(shows[cancelled]).post("cancel"))
        read = partial(shop.public.get, f"season-tickets/{season['id']}")
        until(lambda read=read, left=2 - cancelled: len(ok(read())["shows"]) == left)
        assert ok(read())["prices"][0] == {"zone": "Standard", "amount": sum(expected)}
        assert shares(Ticket(shop, season, zone="Standard", quantity=1)) == expected


def test_a_season_ticket_passes_the_waiting_room_and_the_limits(sqlite_shop):
    shop, org, user = sqlite_shop, sqlite_shop.org(), sqlite_shop.user()
    shows = weekly_shows(org, waiting_room=True)
    path = f"season-tickets/{new_season(org, shows)['id']}/reserve"
    ok(org.owner.put("operator/fraud", limits={"unpaid_tickets": 5}))
    assert (
        refused(user.post(path, seats=["1A"]), 429, "QUEUE_REQUIRED")["show_id"] == shows[0]["id"]
    )
    ok(user.post("queue/join", show_id=shows[0]["id"]))
    status = partial(user.get, "queue/status", show_id=shows[0]["id"])
    user = user.header("Queue-Token", until(lambda: ok(status())["queue_token"]))
    refused(user.post(path, seats=["1A", "1B"]), 409, "BUYER_LIMIT_EXCEEDED")
    assert [shop.inventory(show).taken() for show in shows] == [{}] * 3
    ok(user.header("Prefer", "respond-async").post(path, seats=["1A"]), 201)


def test_a_season_is_checked_audited_and_outlives_its_copy_in_the_cluster(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    shows = weekly_shows(org, 2)
    create = partial(org.owner.post, "catalog/seasons")
    for bad in ([shows[0]], shows * 2, [shows[0], org_show(org, stops=stops(-1, 1, 2))]):
        assert invalid(create(**season_request(bad)))["field"] == "show_ids"
    assert invalid(create(**season_request(shows, prices=PRICES[1:])))["field"] == "prices"
    not_found(create(**season_request([shows[0], shop.show()])))
    other = shop.trip(trip_id=f"{org.trip_prefix}other", layout=REPLACEMENT).id
    other = ok(
        shop.admin.post("shows", trip_id=other, currency="EUR", prices=[{"amount": 900}]), 201
    )
    assert create(**season_request([shows[0], other])).json()["error"]["code"] == "NOT_SUPPORTED"
    assert ok(org.owner.get("catalog/seasons")) == []

    season = new_season(org, shows)
    shop.cluster.cli("season", "delete", f"{org.trip_prefix}season-{season['id']}")
    ticket = Ticket(shop, season, seats=["1A"])
    ok(org.owner.delete(f"catalog/seasons/{season['id']}"))
    not_found(shop.public.get(f"season-tickets/{season['id']}"))
    ticket.pay().assert_settled("confirmed", "confirmed")
    select = "SELECT action FROM audit_entries WHERE subject = ? ORDER BY sequence"
    actions = [row["action"] for row in shop.db.query(select, season["id"])]
    assert actions == ["season.create", "season.delete"]
