"""`seatgrid rush`, and the seat map that its buyers read."""

import json

from harness.client import not_found, ok
from harness.processes import seatgrid

SMALL = "rush", "--buyers=40", "--seats=53", "--concurrency=8"


def test_a_rush_sells_out_and_leaves_nothing_behind(request, backend, tmp_path):
    server = request.getfixturevalue("postgres") if backend == "postgres" else None
    options = ["--postgres", server.url, "--edges=2"] if server else []
    env = {"SEATGRID_EDGE__DATABASE_URL": f"sqlite://{tmp_path}/live.db"}
    done = seatgrid(*SMALL, "--nodes=1", "--no-cdn", "--dir", tmp_path, "-ojson", *options, env=env)
    report = json.loads(done.stdout)
    assert report["verdict"] == "clean"
    assert report["bought"] + report["turned_away"] == 40
    assert report["audit"]["tickets"] == report["audit"]["seats_sold"] == 53
    assert report["audit"]["captured"] == 50 * 8900 + 3 * 4500
    assert list(tmp_path.iterdir()) == []
    if server:
        assert server.query("SELECT datname FROM pg_database WHERE datname ~ 'rush'") == []


def test_a_rush_on_a_staging_shop_finds_missing_money(new_shop):
    shop = new_shop(payments={"provider": "sandbox"})
    shop.db.script(
        """CREATE TRIGGER skim AFTER INSERT ON tickets
        BEGIN UPDATE sandbox_intents SET refunded_amount = 1; END"""
    )
    rush = "rush", "--buyers=2", "--seats=1", "--url", shop.edge.url
    text = shop.run(*rush, status=1).stdout
    assert "paid 8899 for tickets worth 8900" in text
    assert text.endswith("verdict: violated\n")
    assert shop.db.query("SELECT id FROM users WHERE COALESCE(email, phone) IS NOT NULL") == []
    shop.db.query("UPDATE payments SET provider = 'stripe'")
    assert "payments outside the sandbox" in shop.run(*rush, status=4).stderr


def test_a_shop_with_real_payments_is_left_alone(sqlite_shop):
    done = sqlite_shop.run(*SMALL, "--url", sqlite_shop.edge.url, status=4)
    assert "does not use sandbox payments" in done.stderr
    assert sqlite_shop.db.query("SELECT id FROM users WHERE password_hash IS NULL") == []


def test_layout_and_availability_add_up_to_the_seat_map(sqlite_shop):
    show, public = sqlite_shop.show(), sqlite_shop.public
    trip, path = sqlite_shop.inventory(show), f"shows/{show['id']}"
    first = ok(public.get(f"{path}/availability"))
    layout_id = first["layout_id"]
    trip.hold("1A")
    trip.book("1B")
    whole = ok(public.get(f"{path}/seats", min_version=1000))
    assert ok(public.get(f"{path}/availability", min_version=1000)) == {
        "trip": whole | {"seats": []},
        "layout_id": layout_id,
        "plan_url": first["plan_url"],
        "states": "".join(seat.pop("state")[0] for seat in whole["seats"]),
    }
    layout = public.get(f"{path}/layouts/{layout_id}")
    assert ok(layout) == whole["seats"]
    assert layout.headers["Cache-Control"] == "public, max-age=86400, immutable"
    not_found(public.get(f"{path}/layouts/0"))
