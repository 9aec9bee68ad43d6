"""What erasure and retention remove from audit logs, the delivery log and the database's files."""

from collections.abc import Callable

from harness.accounts import verification_token, verify
from harness.client import ok
from harness.order import await_idle
from harness.shop import PASSWORD, Shop
from harness.waiting import until_equal


def test_an_audit_entrys_origin_is_encrypted_exported_and_erased(
    new_shop: Callable[..., Shop], backend: str
) -> None:
    shop = new_shop(backend, http={"trusted_proxies": ["127.0.0.1"]})
    org, client, agent = shop.org(), "192.0.2.7", "Kiosk/1.0 " * 40 + "end"
    user = org.hire("owner").header("X-Forwarded-For", client).header("User-Agent", agent)
    ok(user.keyed().put("orgs/current", name="Renamed"))
    [entry] = ok(org.owner.get("orgs/audit", user_id=user.id))
    assert (entry["client_address"], entry["user_agent"]) == (client, agent[:300])
    assert [it for it in (client, "Kiosk/1.0") if it in str(shop.db.dump())] == []
    assert client in user.get("auth/me/export").text

    ok(user.post("auth/me/erase", password=PASSWORD), 202)
    erased = entry | dict.fromkeys(["user_name", "client_address", "user_agent"])
    del erased["labels"][user.id]
    assert ok(org.owner.get("orgs/audit", user_id=user.id)) == [erased]
    assert client not in shop.admin.get("admin/audit").text
    assert ok(org.owner.get("orgs/audit/verify"))["intact"]


def test_erased_values_leave_the_sqlite_files(sqlite_shop: Shop) -> None:
    shop = sqlite_shop
    user = verify(shop, shop.user(phone="+15005550104"))
    await_idle(shop)
    select = """SELECT password_hash, login, email, full_name, phone, recipient
        FROM users JOIN deliveries ON user_id = users.id WHERE users.id = ?"""
    [row] = shop.db.query(select, user.id)

    def found() -> list[str]:
        content = b"".join(file.read_bytes() for file in shop.db.path.parent.glob("edge.db*"))
        return [name for name, value in row.items() if value.encode() in content]

    assert found() == list(row)
    ok(user.post("auth/me/erase", password=PASSWORD), 202)
    assert found() == []


def test_old_rows_are_purged(new_shop: Callable[..., Shop], backend: str) -> None:
    shop = new_shop(backend, retention={"deliveries_days": 10})
    old, recent = shop.user(), shop.user()
    for user, days in ((old, 11), (recent, 9)):
        verification_token(shop, user)
        ok(user.keyed().post("orgs", name=f"Coaches {days}"), 201)
        ok(user.keyed().post("orgs/invites", email="ann@example.com", role="analyst"), 201)
        await_idle(shop)
        update = "UPDATE deliveries SET created_at = created_at - ? WHERE user_id = ?"
        shop.db.query(update, days * 86_400_000, user.id)
    tables = ["verification_tokens", "audit_origins", "idempotency_keys"]
    for table in tables:
        shop.db.query(f"UPDATE {table} SET expires_at = 1 WHERE user_id = ?", old.id)
    shop.edge.kill()
    shop.db.query("UPDATE schedules SET last_run_at = 1")
    shop.edge.start()
    for table in [*tables, "deliveries"]:
        select = f"SELECT DISTINCT user_id FROM {table} WHERE user_id IS NOT NULL"
        until_equal(lambda select=select: shop.db.query(select), [{"user_id": recent.id}])
    assert len(shop.db.query("SELECT * FROM idempotency_subjects")) == 1
