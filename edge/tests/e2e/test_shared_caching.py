"""Which responses a shared cache may store. The access matrix checks all other routes."""

from harness.client import not_found, ok

SHARED = "public, max-age=0, s-maxage=1"
OF_A_SHOW = "", "/availability", "/checkout", "/fares", "/seating", "/seats", "/zones"


def caching(response):
    return response.headers["Cache-Control"]


def test_only_anonymous_reads_are_shared(sqlite_shop):
    shop = sqlite_shop
    show = shop.show()
    others = shop.user(), shop.public.bearer("expired"), shop.public.header("X-API-Key", "unknown")
    paths = [f"shows/{show['id']}{rest}" for rest in OF_A_SHOW]
    for path in ["shop", "shows", "events", "season-tickets", *paths]:
        assert caching(shop.public.get(path)) == SHARED, path
        for caller in others:
            assert caching(caller.get(path)) in ("no-store", "private, no-cache"), path
    for path in ("/", "/assets/js/main.js", f"shows/{show['id']}/seating"):
        first = shop.public.get(path)
        again = shop.public.header("If-None-Match", first.headers["ETag"]).get(path)
        assert (caching(first), again.status_code, caching(again)) == (SHARED, 304, SHARED)


def test_a_draft_is_not_shared(sqlite_shop):
    organizer, public = sqlite_shop.organizer, sqlite_shop.public
    event = organizer.event(status="draft")
    show = organizer.show(event)
    of_event = [f"events/{event['slug']}{rest}" for rest in ("", "/shows")]
    for path in of_event:
        ok(response := organizer.get(path))
        assert caching(response) == "no-store"
    for path in [*of_event, *(f"shows/{show['id']}{rest}" for rest in OF_A_SHOW)]:
        not_found(response := public.get(path))
        assert caching(response) == "no-store"
    # Otherwise a cache would give the organizer the list without the draft.
    assert "authorization" in public.get("events").headers["Vary"]
