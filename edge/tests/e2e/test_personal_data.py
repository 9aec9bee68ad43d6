"""Encryption at rest, key rotation, and export and erasure of a user's data."""

import hashlib
import secrets
from pathlib import Path

import bcrypt

from harness.accounts import verify
from harness.client import invalid, ok, refused, unauthorized, unique
from harness.order import Order, await_idle
from harness.processes import free_port
from harness.shop import PASSWORD, address
from harness.waiting import from_now, until
from testkit.processes import EDGE_KEY
from testkit.processes import EDGE_KEY_VARIABLE as KEYS

MIGRATIONS = Path(__file__).parents[2] / "migrations"


def person():
    phone = f"+4915{secrets.randbelow(10**9):09}"
    return {"email": address(), "full_name": unique("Zoë"), "phone": phone}


def assert_unreadable(shop, details):
    stored = str(shop.db.dump()) + shop.logs()
    if hasattr(shop.db, "path"):
        files = shop.db.path.parent.glob("edge.db*")
        stored += "".join(file.read_bytes().decode(errors="ignore") for file in files)
    assert [value for value in details.values() if value in stored] == []


def profile(shop, details):
    me = ok(shop.login(details["email"]).get("auth/me"))
    return {name: me[name] for name in details}


def refuses_to_start(shop, keys):
    listen = "--listen", f"127.0.0.1:{free_port()}"
    done = shop.run("edge", *listen, env={KEYS: keys}, status=None)
    return done.returncode != 0 and "edge.encryption.keys" in done.stderr


def test_the_database_has_no_readable_personal_data(shop):
    details = person()
    user = shop.user(**details)
    Order(shop, user=user).buy()
    ok(shop.org().owner.keyed().post("orgs/invites", email=user.email, role="analyst"), 201)
    assert_unreadable(shop, details)
    await_idle(shop)
    assert_unreadable(shop, details)
    assert profile(shop, details) == details
    assert [it["id"] for it in ok(shop.admin.get("admin/users", email=user.email))] == [user.id]
    refused(shop.register(email=user.email.upper()), 409, "EMAIL_TAKEN")


def test_keys_rotate(new_shop, backend):
    shop, details = new_shop(backend), person()
    Order(shop, user=shop.user(**details)).buy()
    await_idle(shop)
    status = ok(shop.admin.get("admin/encryption"))
    assert not status["key_in_database"]
    first, second = secrets.token_hex(32), secrets.token_hex(32)
    for keys in (f"{first},{EDGE_KEY}", f"{second},{first}"):
        shop.edge.restart(**{KEYS: keys})
        assert profile(shop, details) == details
        previous = status["key_id"]
        status = until(
            lambda: ok(shop.admin.get("admin/encryption")), lambda it: it["outdated_values"] == 0
        )
        assert not status["key_in_database"]
        assert previous not in str(shop.db.query("SELECT * FROM users"))
    shop.edge.restart(**{KEYS: second})
    assert profile(shop, details) == details
    assert details["email"] in shop.admin.get("admin/deliveries").text
    assert all(refuses_to_start(shop, keys) for keys in ("", first, "too short"))


def test_a_database_from_before_encryption_is_encrypted(new_shop, new_database, backend):
    old, details = new_database(backend), person() | {"full_name": "enc1.00000000:Ann"}
    binary = "BLOB" if backend == "sqlite" else "BYTEA"
    old.query(
        f"""CREATE TABLE _sqlx_migrations (version BIGINT PRIMARY KEY, description TEXT NOT NULL,
        installed_on TIMESTAMP DEFAULT CURRENT_TIMESTAMP, success BOOLEAN NOT NULL,
        checksum {binary} NOT NULL, execution_time BIGINT NOT NULL)"""
    )
    for version, file in enumerate(sorted(MIGRATIONS.glob("000[1-4]_*")), 1):
        old.script(file.read_text())
        insert = """INSERT INTO _sqlx_migrations (version, description, success, checksum,
            execution_time) VALUES (?, '', TRUE, ?, 0)"""
        old.query(insert, version, hashlib.sha384(file.read_bytes()).digest())
    insert = """INSERT INTO users (id, login, email, full_name, phone, password_hash, role,
        created_at) VALUES ('old', ?, ?, ?, ?, ?, 'admin', 1)"""
    password = bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()
    old.query(insert, details["email"], *details.values(), password)
    insert = """INSERT INTO deliveries (id, channel, template, recipient, attempt, status,
        created_at) VALUES ('1', 'email', 'password_reset', ?, 1, 'sent', 1)"""
    old.query(insert, details["email"])
    insert = (
        "INSERT INTO api_keys (id, hash, name, scope, created_at) VALUES ('1', ?, 'a', 'read', 1)"
    )
    old.query(insert, hashlib.sha256(b"sg_old").hexdigest())

    shop = new_shop(backend, database_url=old.url)
    shop.db = old
    assert_unreadable(shop, details)
    assert profile(shop, details) == details
    [delivery] = ok(shop.login(details["email"]).get("auth/me/export"))["records"]["deliveries"]
    assert delivery["recipient"] == details["email"]
    ok(shop.public.bearer("sg_old").get("trips"))


def test_the_export_has_the_users_data_and_no_other(shop):
    details, org = person(), shop.org()
    order, other = Order(shop, user=shop.user(**details)).buy(), Order(shop).buy()
    ok(org.invite(details["email"]), 201)
    verify(shop, order.user)
    await_idle(shop)
    response = order.user.get("auth/me/export")
    export = ok(response)
    records = export["records"]
    assert export["user"] | details == export["user"]
    assert [row["id"] for row in records["bookings"]] == [order.booking["id"]]
    assert [row["amount"] for row in records["payments"]] == [order.booking["amount"]]
    assert from_now(hours=-1) < records["bookings"][0]["created_at"] < from_now(hours=1)
    assert details["phone"] in [row["recipient"] for row in records["deliveries"]]
    assert [row["email"] for row in records["invitations"]] == [details["email"]]
    for foreign in (other.user.id, other.booking["id"], "argon2", "enc1."):
        assert foreign not in response.text


def test_every_table_that_names_a_user_is_exported(postgres_shop):
    select = """SELECT table_name FROM information_schema.columns
        WHERE table_schema = 'public' AND column_name = 'user_id'"""
    tables = {row["table_name"] for row in postgres_shop.db.query(select)}
    exported = ok(postgres_shop.user().get("auth/me/export"))["records"]
    assert tables - exported.keys() == {"reset_tokens", "idempotency_keys"}


def test_erasure_keeps_the_accounts_but_not_the_person(shop):
    details, org = person(), shop.org()
    order = Order(shop, user=shop.user(**details)).buy()
    user = order.user
    ok(org.invite(user.email), 201)
    invalid(user.post("auth/me/erase", password="wrong"))
    assert refused(user.post("auth/me/erase", password=PASSWORD), 409, "CONFLICT")["bookings"] == 1
    ok(order.cancel())
    order.assert_refunded()
    verify(shop, user)

    ok(user.post("auth/me/erase", password=PASSWORD), 202)
    unauthorized(user.get("auth/me"))
    unauthorized(shop.public.post("auth/refresh", refresh_token=user.session["refresh_token"]))
    unauthorized(shop.public.post("auth/login", email=user.email, password=PASSWORD))
    await_idle(shop)
    left = shop.admin.get(f"admin/users/{user.id}/export")
    assert len(ok(left)["records"]["payments"]) == 1
    visible = (
        left.text + shop.admin.get("admin/deliveries").text + org.owner.get("orgs/invites").text
    )
    assert [value for value in details.values() if value in visible] == []
    assert shop.user(**details).id != user.id


def test_an_erased_member_leaves_the_audit_log_intact(shop):
    org = shop.org()
    refused(org.owner.post("auth/me/erase", password=PASSWORD), 409, "CONFLICT")
    refused(shop.admin.post(f"admin/users/{shop.admin.id}/erase"), 409, "CONFLICT")
    successor = org.hire("owner")
    ok(shop.admin.post(f"admin/users/{org.owner.id}/erase"), 202)
    assert [member["user_id"] for member in ok(successor.get("orgs/staff"))] == [successor.id]
    [entry] = ok(successor.get("orgs/audit"))
    assert (entry["user_id"], entry["user_name"]) == (org.owner.id, None)
    assert ok(successor.get("orgs/audit/verify"))["intact"]
