"""The audit logs: what they record, searching, and detection of changes."""

import hashlib
import json

import pytest

from harness.client import ok
from harness.shop import address
from harness.waiting import concurrently, from_now

FIELDS = ["tenant_id", "sequence", "created_at", "user_id", "action", "subject", "details"]


def actions(client, path="orgs/audit", **query):
    return [entry["action"] for entry in ok(client.get(path, **query))]


def verify(org, **query):
    return ok(org.owner.get("orgs/audit/verify", **query))


def rehash(org):
    """Recomputes the chain as docs/shop/privacy.md describes it, and stores the result."""
    query, previous = org.shop.db.query, ""
    for row in query("SELECT * FROM audit_entries WHERE tenant_id = ? ORDER BY sequence", org.id):
        fields = [previous, *(row[name] for name in FIELDS)]
        text = json.dumps(fields, ensure_ascii=False, separators=(",", ":"))
        previous, sequence = hashlib.sha256(text.encode()).hexdigest(), row["sequence"]
        update = "UPDATE audit_entries SET hash = ? WHERE tenant_id = ? AND sequence = ?"
        query(update, previous, org.id, sequence)
    update = "UPDATE audit_heads SET hash = ?, sequence = ? WHERE tenant_id = ?"
    query(update, previous, sequence, org.id)
    return previous


@pytest.fixture
def org(shop):
    """An organisation with four entries."""
    org = shop.org()
    ok(org.owner.put("orgs/current", name="100% Köln_Bus"))
    ok(org.invite(address(), by=org.staff("manager")), 201)
    ok(org.owner.delete(f"orgs/staff/{org.staff('manager').id}"))
    return org


def test_entries_are_searchable(org):
    owner, manager = org.owner, org.staff("manager")
    assert actions(owner) == ["staff.remove", "invitation.create", "org.update", "org.create"]
    newest = ok(owner.get("orgs/audit"))[0]
    assert (newest["user_id"], newest["user_name"]) == (owner.id, "Test Buyer")
    assert (newest["subject"], newest["details"]) == (manager.id, {"from": "manager", "to": None})
    assert actions(owner, action="org.") == ["org.update", "org.create"]
    assert actions(owner, user_id=manager.id) == ["invitation.create"]
    assert actions(owner, subject=manager.id) == ["staff.remove"]
    assert actions(owner, q="köln") == actions(owner, q="%") == ["org.update"]
    assert actions(owner, after=from_now(hours=1)) == []
    assert actions(owner, before=from_now(hours=1), per_page=1, page=4) == ["org.create"]


def test_concurrent_writers_keep_one_chain(shop):
    org = shop.org()
    owners = [org.owner.at(edge) for edge in shop.edges] * 6
    for reply in concurrently(*[lambda o=o: o.put("orgs/current", name="Köln") for o in owners]):
        ok(reply)
    result = verify(org)
    assert result["intact"]
    assert result["entries"] == result["verified_through"] == len(owners) + 1
    assert verify(org, after=3) == result
    assert rehash(org) == result["hash"]


@pytest.mark.parametrize(
    ("change", "sequence", "problem"),
    [
        ("UPDATE audit_entries SET user_id = NULL", 2, "entry 2 was changed"),
        ("UPDATE audit_entries SET details = 'x'", 4, "entry 4 was changed"),
        ("DELETE FROM audit_entries", 1, "entry 1 is missing"),
        ("DELETE FROM audit_entries", 4, "entry 4 is missing"),
        ("DELETE FROM audit_heads", 4, "the newest entry is not the one that was recorded last"),
    ],
)
def test_a_change_is_found(org, change, sequence, problem):
    org.shop.db.query(f"{change} WHERE tenant_id = ? AND sequence = ?", org.id, sequence)
    result = verify(org)
    assert (result["intact"], result["problem"]) == (False, problem)
    assert actions(org.owner)


def test_a_saved_hash_reveals_a_recomputed_chain(org):
    saved = verify(org)["hash"]
    ok(org.owner.put("orgs/current", name="Later"))
    assert verify(org, contains=saved)["intact"]
    org.shop.db.query("UPDATE audit_entries SET user_id = NULL WHERE tenant_id = ?", org.id)
    rehash(org)
    assert verify(org)["intact"]
    assert verify(org, contains=saved)["problem"] == "no entry has the saved hash"


def test_administration_is_recorded(shop):
    admin, user, trip = shop.admin, shop.user(), shop.trip()
    ok(admin.put(f"admin/users/{user.id}/role", role="organizer"))
    ok(admin.delete(f"admin/users/{user.id}/sessions"))
    ok(admin.get(f"admin/users/{user.id}/export"))
    key = ok(admin.post("admin/api-keys", name="old", scope="read"), 201)["id"]
    ok(admin.delete(f"admin/api-keys/{key}"))
    retried = trip.keyed()
    ok(retried.post("cancel"))
    ok(retried.post("cancel"))
    for subject, expected in {
        admin.id: ["user.create"],
        user.id: ["user.export", "user.revoke_sessions", "user.change_role"],
        key: ["api_key.revoke", "api_key.create"],
        trip.id: ["trip.cancel"],
    }.items():
        assert actions(admin, "admin/audit", subject=subject) == expected
    assert ok(admin.get("admin/audit/verify"))["intact"]
