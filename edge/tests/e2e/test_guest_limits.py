"""The limits that guests with one address share, across edge processes."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.client import ok
from harness.counter import new_guest
from harness.shop import address
from harness.tickets import org_show


@pytest.mark.parametrize(
    ("rules", "limits", "code"),
    [
        ({"max_seats_per_buyer": 2}, {}, "MAX_PER_USER_EXCEEDED"),
        ({}, {"unpaid_tickets": 2}, "BUYER_LIMIT_EXCEEDED"),
    ],
)
def test_concurrent_guests_on_two_edges_keep_a_limit(postgres_shop, rules, limits, code):
    shop, org, email = postgres_shop, postgres_shop.org(), address()
    ok(org.owner.put("orgs/current", guest_checkout=True))
    ok(org.owner.put("operator/fraud", limits=limits))
    show = org_show(shop, org, rules=rules)
    tokens = [ok(new_guest(shop, show, email), 201)["access_token"] for _ in range(8)]

    def reserve(number):
        guest = shop.public.bearer(tokens[number]).at(shop.edges[number % 2])
        reply = guest.post("bookings/reserve", show_id=show["id"], zone="Standard", quantity=2)
        return "OK" if reply.is_success else reply.json()["error"]["code"]

    with ThreadPoolExecutor(len(tokens)) as pool:
        assert sorted(pool.map(reserve, range(len(tokens)))) == [code] * 7 + ["OK"]
