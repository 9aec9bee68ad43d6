"""`seatgrid rush`, and the seat map that its buyers read."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from harness.client import not_found, ok
from harness.processes import seatgrid
from harness.waiting import until
from testkit.cluster import Cluster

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


def test_checkouts_that_share_commits_get_no_errors(tmp_path):
    crowd = "--buyers=64", "--seats=64", "--max-party=1", "--concurrency=64"
    report = json.loads(seatgrid("rush", *crowd, "--nodes=1", "--dir", tmp_path, "-ojson").stdout)
    assert (report["verdict"], report["bought"]) == ("clean", 64)
    assert [step for step in report["steps"] if step["errors"]] == []


def test_abandoned_seats_are_sold_again_and_declined_cards_pay_once(tmp_path):
    # The first buyer's card is declined, and the third and the fifth buyer abandon.
    crowd = "--buyers=9", "--seats=5", "--max-party=1", "--abandon=25", "--decline=80%"
    timing = "--arrival-rate=10", "--hold-ttl=10s", "--provider-latency=100ms", "--concurrency=1"
    done = seatgrid("rush", *crowd, *timing, "--nodes=1", "--dir", tmp_path, "-ojson")
    report = json.loads(done.stdout)
    steps = {step["step"]: step for step in report["steps"]}
    assert report["verdict"] == "clean"
    assert (report["bought"], report["abandoned"], report["turned_away"]) == (5, 2, 2)
    assert steps["confirm_declined"]["refusals"] == {"PAYMENT_FAILED": report["declined"]}
    assert steps["start_payment"]["requests"] == 5 + 1 + report["declined"]
    assert report["audit"]["captured"] == 5 * 8900
    assert report["orders_per_s"] == pytest.approx(5 / report["sold_out_s"], rel=0.1)
    assert report["all_arrived_s"] >= 0.8
    assert steps["start_payment"]["p50_ms"] >= 100


def test_an_impossible_rush_is_refused():
    for option, cause in [
        ("--abandon=101", "from 0 to 100"),
        ("--hold-ttl=500ms", "from 1s to 1h"),
        ("--provider-latency=300", "such as 300ms"),
        ("--arrival-rate=1", "would arrive after 99999 s"),
    ]:
        assert cause in seatgrid("rush", option, status=2).stderr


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


def test_a_rush_ends_clean_after_an_edge_and_the_leader_are_killed(run_shop, tmp_path):
    raft = {"heartbeat_ms": 200, "election_timeout_min_ms": 1000, "election_timeout_max_ms": 1500}
    # The claims and leases of the killed edge must end within a buyer's ten attempts.
    timeouts = {"http": {"timeout_ms": 6000}, "saga": {"step_timeout_ms": 6000}}
    with closing(Cluster(tmp_path, size=3, shards=1)) as cluster:
        cluster.configure({"raft": raft})
        cluster.start_nodes()
        settings = {"payments": {"provider": "sandbox"}, "tickets": {"storage": "none"}} | timeouts
        with (
            run_shop("postgres", cluster, edges=2, **settings) as shop,
            ThreadPoolExecutor() as pool,
        ):
            urls = [f"--url={edge.url}" for edge in shop.edges]
            size = "--buyers=80", "--seats=150", "--concurrency=12", "--admit-per-minute=600"
            leader = cluster.cli("cluster", "shards")["shards"][0]["leader"]
            rush = pool.submit(shop.cli, "rush", *size, *urls)
            sold = until(lambda: shop.db.query("SELECT id FROM tickets"))
            shop.edge.kill()
            cluster.nodes[leader].kill()
            cluster.spawn_node(leader)
            shop.edge.start()
            report = rush.result()
    assert len(sold) < report["audit"]["tickets"] == 150
    assert report["verdict"] == "clean"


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
