"""`seatgrid edge --gateway-only`: the inventory API, keys and sinks without the shop."""

from contextlib import closing

from harness.client import not_found, ok
from harness.receivers import WebhookReceiver
from harness.shop import Trip
from harness.tenancy import OrgKey, suspend, suspended
from harness.waiting import until


def restart_as_gateway(edge):
    edge.stop()
    edge.spawn("edge", "--config", edge.config, "--gateway-only")
    edge.await_port(edge.port)
    until(lambda: edge.public.get("/readyz").is_success)


def test_a_gateway_sells_seats_and_has_no_shop(new_shop):
    shop = new_shop(gateway_only=True, payments=None, stripe=None, email=None, sms=None)
    not_found(shop.register())
    ok(shop.organizer.post("orgs", id="depot", name="Depot"), 201)
    key = ok(shop.organizer.post("orgs/api-keys", name="Box office", scope="book"), 201)["key"]
    trip = Trip(shop.public.bearer(key), shop.trip(trip_id="org.depot:1").id)
    with trip.gateway.events(f"{trip.path}/changes") as events:
        assert next(events)["event"] == "reset"
        trip.book("1A")
        assert next(events)["seats"] == ["1A"]
    assert trip.taken() == {"1A": "sold"}
    paths = shop.public.get("/openapi.json").json()["paths"]
    assert "/api/v1/trips" in paths
    for path in ("shows", "events", "bookings", "search/stations", "operator/buses"):
        not_found(shop.admin.get(path))
        assert f"/api/v1/{path}" not in paths
    statuses = [shop.public.get(path).status_code for path in ("/", "/readyz")]
    statuses.append(shop.edge.scrape().status_code)
    assert statuses == [404, 200, 200]
    assert shop.edge.stop() == 0


def test_a_gateway_redelivers_dead_letters(new_shop):
    with closing(WebhookReceiver()) as receiver:
        receiver.status = lambda _: 422
        sinks = {"crm": {"webhook": receiver.settings, "trip_prefix": "gateway-only"}}
        shop = new_shop(gateway_only=True, sinks=sinks, webhook_origins=[receiver.url])
        shop.trip(trip_id="gateway-only")
        [letter] = until(lambda: ok(shop.admin.get("admin/sinks/crm/dead-letters")))
        receiver.status = lambda _: 200
        ok(shop.admin.post("admin/sinks/crm/redeliver"))
        assert until(lambda: receiver.accepted) == [letter["body"]]


def test_a_gateway_follows_the_keys_and_suspensions_of_a_shop(new_shop):
    shop = new_shop("postgres", edges=2)
    restart_as_gateway(shop.other_edge)
    not_found(shop.other_edge.public.get("shows"))
    key = OrgKey(shop.org())
    trip = Trip(key.client.at(shop.other_edge), key.trip().id)
    trip.book("1A")
    suspend(shop, key.org.id)
    suspended(until(lambda: trip.post("holds", seats=["1A"]), lambda it: it.status_code != 409))
