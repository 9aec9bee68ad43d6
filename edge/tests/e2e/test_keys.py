"""No copy of the database has a key, also after an upgrade from a release that stored one."""

import secrets
import signal
from base64 import b64decode
from collections.abc import Callable
from pathlib import Path

import jwt
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.client import ok
from harness.databases import Sqlite
from harness.processes import seatgrid
from harness.shop import Shop, User
from harness.waiting import DEADLINE_S, until
from testkit.processes import EDGE_KEY
from testkit.processes import EDGE_KEY_VARIABLE as KEYS

NewShop = Callable[..., Shop]
NONCE_BYTES = 12
# Every Ed25519 key in PKCS#8 starts with this.
PKCS8_START = "302e020100300506032b6570"


def copy_of(shop: Shop) -> str:
    """What a dump has, or a copy of the database's whole directory."""
    text = str(shop.db.dump())
    if isinstance(shop.db, Sqlite):
        files = filter(Path.is_file, shop.db.path.parent.iterdir())
        text += "".join(file.read_bytes().decode(errors="ignore") for file in files)
    return text


def store_keys_like_an_earlier_release(shop: Shop) -> None:
    """Makes `EDGE_KEY` the generated key, and stores the signing key in clear."""
    shop.edge.kill()
    [row] = shop.db.query("SELECT pkcs8_hex FROM signing_keys")
    sealed = b64decode(row["pkcs8_hex"].split(":")[1] + "==")
    cipher = AESGCM(bytes.fromhex(EDGE_KEY))
    clear = cipher.decrypt(sealed[:NONCE_BYTES], sealed[NONCE_BYTES:], None).decode()
    assert clear.startswith(PKCS8_START)
    shop.db.query("UPDATE signing_keys SET pkcs8_hex = ?", clear)
    if isinstance(shop.db, Sqlite):
        Path(f"{shop.db.path}.key").write_text(f"{EDGE_KEY}\n")
    else:
        shop.db.query("INSERT INTO secrets (name, value) VALUES ('key', ?)", EDGE_KEY)


def refusal(shop: Shop, keys: str) -> str:
    error = shop.run("edge", "--listen=127.0.0.1:0", env={KEYS: keys}, status=2).stderr
    assert "edge.encryption.keys" in error
    return error


def crash_while_starting(shop: Shop, point: str, keys: str) -> None:
    env = {KEYS: keys, "SEATGRID_CRASH_AT": point}
    edge = shop.edge.spawn("edge", "--config", shop.edge.config, env=env)
    assert edge.wait(DEADLINE_S) == -signal.SIGABRT
    # The next process would wait a minute for its turn to rotate.
    shop.db.query("DELETE FROM schedules WHERE name LIKE ?", "key rotation%")


def await_rotation(admin: User) -> None:
    status = until(lambda: ok(admin.get("admin/encryption")), lambda it: not it["outdated_values"])
    assert not status["key_in_database"]


def key_id(user: User) -> str:
    return jwt.get_unverified_header(user.session["access_token"])["kid"]


def test_without_a_key_no_database_is_created(
    new_database: Callable, backend: str, tmp_path: Path
) -> None:
    database = new_database(backend)
    env = {"SEATGRID_EDGE__DATABASE_URL": database.url, KEYS: ""}
    error = seatgrid("user", "create", "a@example.com", env=env, cwd=tmp_path, status=2).stderr
    assert "edge.encryption.keys: is not set" in error
    assert database.tables() == []


def test_a_copy_of_the_database_has_no_key(shop: Shop) -> None:
    ok(shop.admin.post("admin/signing-keys/rotate"))
    assert len(shop.db.query("SELECT kid FROM signing_keys")) == 2
    copy = copy_of(shop)
    assert EDGE_KEY not in copy
    assert PKCS8_START not in copy


def test_a_key_leaves_postgres_despite_crashes(new_shop: NewShop) -> None:
    shop, new = new_shop("postgres"), secrets.token_hex(32)
    admin, buyer = shop.admin, shop.user()
    store_keys_like_an_earlier_release(shop)
    assert "is not set" in refusal(shop, "")
    assert "stored in the database" in refusal(shop, EDGE_KEY)
    assert EDGE_KEY in copy_of(shop)

    crash_while_starting(shop, "generated_key_encrypted", new)
    assert EDGE_KEY not in copy_of(shop)
    # A second new key would leave some values under each.
    assert "missing here" in refusal(shop, secrets.token_hex(32))
    crash_while_starting(shop, "values_encrypted_again", new)
    shop.edge.start(**{KEYS: new})
    await_rotation(admin)

    shop.edge.restart(**{KEYS: new})
    assert ok(buyer.get("auth/me"))["email"] == buyer.email
    assert PKCS8_START not in copy_of(shop)
    # Old dumps have the signing key, so it signs nothing more and expires.
    assert key_id(shop.login(buyer.email)) != key_id(buyer)
    [old] = shop.db.query("SELECT expires_at FROM signing_keys WHERE kid = ?", key_id(buyer))
    assert old["expires_at"]


def test_a_key_beside_sqlite_is_replaced_and_never_deleted(new_shop: NewShop) -> None:
    shop, new = new_shop(), secrets.token_hex(32)
    admin, buyer = shop.admin, shop.user()
    file = Path(f"{shop.db.path}.key")
    store_keys_like_an_earlier_release(shop)
    assert "is not set" in refusal(shop, "")
    assert str(file) in refusal(shop, EDGE_KEY)

    shop.edge.start(**{KEYS: new})
    await_rotation(admin)
    assert PKCS8_START not in copy_of(shop)
    assert file.read_text().strip() == EDGE_KEY

    file.unlink()
    shop.edge.restart(**{KEYS: new})
    assert ok(shop.login(buyer.email).get("auth/me"))["email"] == buyer.email
    assert "missing here" in refusal(shop, EDGE_KEY)
