"""A booking that a restore recreates keeps the needs that it has stated."""

from harness.client import ok
from harness.counter import sold
from harness.journey import org_show
from harness.restore import reopen_when_reconciled, restore_cluster
from harness.shop import LAYOUT, stops


def test_a_recreated_booking_keeps_its_wheelchair_mark(run_cluster, run_shop, tmp_path):
    with run_cluster() as cluster, run_shop(cluster=cluster) as shop:
        org = shop.org()
        layout = LAYOUT | {"marks": {"accessible": ["1A", "2A"]}}
        general, kept = (org_show(org, layout=layout, stops=stops(48, 49, 50)) for _ in range(2))
        ok(org.owner.put(f"operator/seat-maps/{kept['id']}/wheelchair-places", kept=True))
        cluster.cli("backup", "create", tmp_path / "backup")
        for show in (general, kept):
            places = {"show_id": show["id"], "seats": ["1A"], "wheelchair": True}
            booking = sold(org.owner, show, places=places)
        sold(org.owner, general, "2A")
        # Like a booking of an earlier release, whose need only its kept seat tells.
        shop.db.query("UPDATE bookings SET wheelchair = 0 WHERE id = ?", booking["id"])

        restore_cluster(cluster, tmp_path / "backup")
        reopen_when_reconciled(shop)
        for show, marks in [(general, {"1A": True, "2A": False}), (kept, {"1A": True})]:
            listed = ok(org.owner.get(f"operator/boarding/{show['id']}"))["passengers"]
            assert {row["seat"]: row["wheelchair"] for row in listed} == marks
