"""A season of an organisation's trips."""

from harness.client import ok
from harness.journey import org_show
from harness.shop import stops

PRICES = [
    {"zone": "Standard", "amount": 10_000},
    {"zone": "First", "amount": 20_000},
    {"zone": "Floor", "amount": 3_002},
]


def weekly_shows(org, count=3, **trip):
    hours = [24 + 168 * week for week in range(count)]
    return [org_show(org, stops=stops(hour, hour + 1, hour + 2), **trip) for hour in hours]


def season_request(shows, **fields):
    return {
        "title": "Winter",
        "show_ids": [show["id"] for show in shows],
        "prices": PRICES,
    } | fields


def new_season(org, shows, **fields):
    return ok(org.owner.post("catalog/seasons", **season_request(shows, **fields)), 201)
