"""Picker tokens that were written without a `names_id`."""

import json
import os
from base64 import b64decode, b64encode
from collections.abc import Callable

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.client import ok, refused
from harness.seating import PickerToken
from harness.shop import LAYOUT, Shop, Trip
from testkit.processes import EDGE_KEY

NONCE_BYTES = 12
PRICES = [{"amount": 2000}, {"zone": "First", "amount": 9000}]


def rename_first_class(trip: Trip) -> None:
    zones = [it | {"name": it["name"].replace("First", "Premium")} for it in LAYOUT["zones"]]
    rows = [it | {"zone": it["zone"].replace("First", "Premium")} for it in LAYOUT["rows"]]
    ok(trip.post("update", layout=LAYOUT | {"zones": zones, "rows": rows}))


def remove_names_ids(shop: Shop) -> None:
    """Leaves every token as it was stored before cluster version 6."""
    cipher = AESGCM(bytes.fromhex(EDGE_KEY))
    for row in shop.db.query("SELECT id, terms FROM picker_tokens"):
        key_id, encoded = row["terms"].split(":")
        sealed = b64decode(encoded + "==")
        terms = json.loads(cipher.decrypt(sealed[:NONCE_BYTES], sealed[NONCE_BYTES:], None))
        for trip in terms["trips"]:
            del trip["names_id"]
        nonce = os.urandom(NONCE_BYTES)
        sealed = nonce + cipher.encrypt(nonce, json.dumps(terms).encode(), None)
        update = "UPDATE picker_tokens SET terms = ? WHERE id = ?"
        shop.db.query(update, f"{key_id}:{b64encode(sealed).decode().rstrip('=')}", row["id"])


def test_a_token_from_before_cluster_version_6(run_shop: Callable) -> None:
    with run_shop() as shop:
        early, late = trips = shop.trip(), shop.trip()
        listed = [{"trip_id": trip.id, "prices": PRICES} for trip in trips]
        token = PickerToken(early, trips=listed, currency="EUR")
        version = ok(token.change(late, "9A"))["cart"]["version"]
        remove_names_ids(shop)

        # Without an id the zone cannot be followed, but its seats do not get the default price.
        rename_first_class(early)
        refused(token.change(early, "9A"), 409, "TERMS_OUTDATED")

        # The token adopts the first ids that it sees, and follows later updates.
        assert token.cart()["version"] == version
        rename_first_class(late)
        assert ok(token.change(late, "9B"))["cart"]["due"] == 18000
        refused(token.change(early, "9A"), 409, "TERMS_OUTDATED")
