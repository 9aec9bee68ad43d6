"""A binary with only the feature `gateway`, alone and on a shop's database.

It needs that binary, so it runs only when named:

    SEATGRID_GATEWAY=/path/to/gateway edge/tests/e2e/run FULL_BINARY -n0 gateway_build.py
"""

import json
import os
import re
import secrets

import pytest

from harness.client import Client, cause, not_found, ok
from harness.order import Order, await_idle
from harness.processes import BINARY, seatgrid
from harness.waiting import until
from testkit.processes import EDGE_KEY, EDGE_KEY_VARIABLE, background

GATEWAY = os.environ["SEATGRID_GATEWAY"]
pytestmark = pytest.mark.empty_databases


def restart_as_gateway(shop):
    """Returns the environment, whose new encryption key starts a rotation."""
    env = {EDGE_KEY_VARIABLE: f"{secrets.token_hex(32)},{EDGE_KEY}"}
    shop.edge.program = GATEWAY
    shop.edge.restart(SEATGRID_EDGE__GATEWAY_ONLY="true", **env)
    return env


def await_rotation(shop):
    until(lambda: ok(shop.admin.get("admin/encryption"))["outdated_values"] == 0)


def test_dev_sells_a_sample_seat_through_the_picker(tmp_path):
    with background(tmp_path / "dev.log", GATEWAY, "dev", "--ephemeral") as dev:
        dev.await_ready(lambda: "}\n" in dev.output())
        edge = json.loads(re.search(r"(?m)^\{.*", dev.output())[0])["shop"]
        public = Client(edge["url"])
        page = public.get("/").text
        trip, token = re.search(r'<seatgrid-picker trip="(.+?)" token="(.+?)"', page).groups()
        module = re.search(r'"\.(/.+)"', public.get("/picker.js").text)[1]
        assert public.get(module).is_success
        not_found(public.get("shows"))

        buyer, server = public.bearer(token), public.bearer(edge["api_key"])
        version = ok(buyer.get("picker/session"))["cart"]["version"]
        held = buyer.post(f"picker/trips/{trip}/cart", version=version, add=[{"seat": "1A"}])
        [place] = ok(held)["cart"]["places"]
        ok(server.post(f"trips/{trip}/holds/{place['hold_id']}/confirm"))
        [place] = ok(buyer.get("picker/session"))["cart"]["places"]
        assert (place["state"], place["price"]) == ("confirmed", 1890)


@pytest.mark.parametrize("command", ["saga list", "rush", "check-in", "trip publish"])
def test_a_shop_command_names_its_feature(command):
    assert "--features edge" in seatgrid(*command.split(), program=GATEWAY, status=2).stderr


def test_a_shop_setting_is_refused(new_shop):
    stderr = new_shop().run("edge", "--listen=127.0.0.1:0", program=GATEWAY, status=2).stderr
    assert re.search(r"edge\.payments.*--features edge", stderr)


def test_it_maintains_a_database_of_its_own(new_shop, backend):
    shop = new_shop(backend, gateway_only=True)
    ok(shop.admin.get("auth/me"))  # Create the admin now, because the CLI will lack the new key.
    restart_as_gateway(shop)
    await_rotation(shop)
    ok(shop.admin.get("auth/me/export"))


def test_it_leaves_a_shops_data_to_the_shop(new_shop, backend):
    shop = new_shop(backend)
    buyer = shop.user()
    Order(shop, user=buyer).buy()
    await_idle(shop)
    env = restart_as_gateway(shop)
    user = f"admin/users/{ok(buyer.get('auth/me'))['id']}"
    for response in (
        shop.admin.post(f"{user}/erase"),
        shop.admin.get(f"{user}/export"),
        shop.admin.get("admin/encryption"),
    ):
        assert "needs a build with the shop" in cause(response, 409, "CONFLICT")
    until(lambda: "gateway purge" in str(shop.db.query("SELECT name FROM schedules")))
    assert "key rotation" not in str(shop.db.query("SELECT name FROM schedules"))

    shop.edge.program = BINARY
    shop.edge.restart(**env)
    await_rotation(shop)
    ok(shop.admin.get(f"{user}/export"))
