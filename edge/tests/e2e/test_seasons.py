"""Seasons: one price for the same places on several dates."""

from functools import partial

from harness.client import invalid, not_found, ok, refused
from harness.fleet import Fleet
from harness.journey import Journey, org_show
from harness.order import Order
from harness.receivers import body_of
from harness.restore import reopen_when_reconciled, restore_cluster
from harness.season import PRICES, new_season, season_request, weekly_shows
from harness.shop import ACCESSIBLE, LAYOUT, REPLACEMENT, stops
from harness.tickets import pdf_of, text_of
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
    season = new_season(org, shows[::-1], prorated_returns=True)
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


def test_mails_and_tickets_name_the_season_even_after_it_is_deleted(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    shows, title = weekly_shows(org, 2), "Rock & <Roll>"
    season = ok(org.owner.post("catalog/seasons", **season_request(shows, title=title)), 201)
    ticket = Ticket(shop, season, seats=["1A"])
    ok(org.owner.delete(f"catalog/seasons/{season['id']}"))
    assert [booking["season_title"] for booking in ticket.pay().bookings()] == [title] * 2
    date = ticket.booking_ids[1]
    link = ok(ticket.user.get(f"bookings/{date}/tickets"))["pdf_url"]
    assert f"Season ticket: {title}" in text_of(pdf_of(shop.public.get(link)))
    shop.mail.wait(ticket.user.email, 2)
    ok(ticket.user.post(f"bookings/{date}/returns", tickets=[f"{date}.1"]))
    shop.mail.wait(ticket.user.email, 3)
    for message in shop.mail.to(ticket.user.email):
        assert f"Season ticket: {title}" in body_of(message).splitlines()
        assert "Season ticket: Rock &amp; &lt;Roll&gt;" in body_of(message, "html")

    single = Order(shop, shows[0], seat="2A").buy()
    assert "Season" not in body_of(shop.mail.wait(single.user.email))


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
    passes = []
    for show in shows:
        missing = refused(user.post(path, seats=["1A"]), 429, "QUEUE_REQUIRED")
        assert missing["show_id"] == show["id"]
        ok(user.post("queue/join", show_id=show["id"]))
        status = partial(user.get, "queue/status", show_id=show["id"])
        passes.append(until(lambda status=status: ok(status())["queue_token"]))
        user = user.header("Queue-Token", ",".join(passes))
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


def test_a_new_trip_with_the_id_of_a_date_is_not_in_the_season(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    shows = weekly_shows(org)
    season, trip = new_season(org, shows), shop.inventory(shows[0])
    ok(trip.delete(force=True))
    shop.show(trip_id=trip.id, title="Gala", stops=stops(2000, 2001, 2002))
    until(lambda: ok(shop.public.get(f"shows/{shows[0]['id']}"))["title"] == "Gala")
    season = ok(shop.public.get(f"season-tickets/{season['id']}"))
    assert [show["id"] for show in season["shows"]] == [show["id"] for show in shows[1:]]
    assert shares(Ticket(shop, season, seats=["1A"])) == [3333, 3333]
    assert trip.taken() == {}


def test_a_date_stays_in_its_season_when_a_restore_reopens_its_trip(
    run_cluster, run_shop, tmp_path
):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        org = shop.org()
        cluster.cli("backup", "create", tmp_path / "backup")
        season = new_season(org, weekly_shows(org, 2))
        restore_cluster(cluster, tmp_path / "backup")
        reopen_when_reconciled(shop)
        assert shares(Ticket(shop, season, seats=["1A"])) == [5000, 5000]


def test_a_season_pauses_while_its_dates_have_different_layouts(sqlite_shop):
    shop, org = sqlite_shop, sqlite_shop.org()
    shows, fleet = weekly_shows(org, 2), Fleet(org.owner)
    season = new_season(org, shows)
    path, listing = f"season-tickets/{season['id']}", {"id": season["id"], "title": "Winter"}

    def swap(show, layout):
        """Returns the seasons that the preview has announced, and the season's pause."""
        path, bus = f"catalog/trips/{show['id']}/vehicle", fleet.bus(layout)["id"]
        announced = ok(org.owner.post(f"{path}/preview", bus_id=bus))["paused_seasons"]
        ok(org.owner.post(path, bus_id=bus))
        return announced, ok(org.owner.get("catalog/seasons"))[0]["pause"]

    def paused(reason, *dates):
        ids = [show["id"] for show in dates]
        return [listing | {"reason": reason}], {"reason": reason, "show_ids": ids}

    assert swap(shows[0], ACCESSIBLE) == ([], None)
    ok(shop.public.get(f"{path}/availability"))
    differ = "its dates have different seats or zones"
    assert swap(shows[0], REPLACEMENT) == paused(differ, shows[0])
    assert listing not in ok(shop.public.get("season-tickets"))
    assert ok(shop.public.get(path))["pause"]["reason"] == differ
    refusal = shop.user().post(f"{path}/reserve", zone="Floor", quantity=1)
    refused(refusal, 409, "NOT_SUPPORTED")
    assert differ in refusal.json()["error"]["message"]
    assert swap(shows[1], REPLACEMENT) == paused("it has no price for the zone Panorama", *shows)
    assert swap(shows[1], LAYOUT) == paused(differ, shows[0])
    assert swap(shows[0], LAYOUT) == ([], None)
    assert listing in ok(shop.public.get("season-tickets"))
    assert shares(Ticket(shop, season, zone="Standard", quantity=1)) == [5000, 5000]


def test_a_longer_season_names_the_holders_who_lack_its_new_date(shop):
    org = shop.org()
    shows = weekly_shows(org, 3)
    short = new_season(org, shows[:2])
    assert "uncovered_dates" not in short
    ticket = Ticket(shop, short, seats=["2A"])
    ticket.pay().assert_settled("confirmed", "confirmed")
    path = f"seasons/{org.trip_prefix}season-{short['id']}/trips"
    refused(shop.gateway.post(path, trip_id=shop.inventory(shows[2]).id), 409, "CONFLICT")
    uncovered = {"show_id": shows[2]["id"], "order_ids": [ticket.id], "seats": ["2A"]}
    assert new_season(org, shows)["uncovered_dates"] == [uncovered]
