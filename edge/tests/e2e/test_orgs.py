"""Organisations, their staff, invitations and plans."""

import pytest

from harness.client import invalid, not_found, ok, refused, unique
from harness.orgs import invitation_token
from harness.receivers import body_of
from harness.shop import address
from harness.tickets import Purchase, org_show
from harness.waiting import concurrently, until


def forbidden(response):
    refused(response, 403, "FORBIDDEN")


def conflict(response):
    refused(response, 409, "CONFLICT")


def roles(org):
    return {member["user_id"]: member["role"] for member in ok(org.owner.get("orgs/staff"))}


def invited(org, role="manager", by=None):
    """A new user, and the token of an invitation to their address."""
    user = org.shop.user()
    ok(org.invite(user.email, role, by), 201)
    return user, invitation_token(org.shop, user.email, org.name)


def test_the_founder_owns_a_new_organisation(shop):
    user = shop.user()
    org = ok(user.post("/v1/orgs", name="  Küsten-Bus & Co. Reisen ", currency="chf"), 201)
    assert org["id"].startswith("k-sten-bus-co-")
    expected = {"name": "Küsten-Bus & Co. Reisen", "currency": "CHF", "time_zone": "UTC"}
    assert org | expected | {"role": "owner"} == org
    assert ok(user.get("/v1/orgs")) == [org] == [ok(user.get("orgs/current"))]
    updated = ok(user.put("orgs/current", time_zone="asia/dhaka"))
    assert updated == org | {"time_zone": "Asia/Dhaka", "version": updated["version"]}
    stale = user.put("orgs/current", name="Stale", if_version=org["version"])
    refused(stale, 409, "VERSION_MISMATCH")
    assert ok(shop.user().post("orgs", name="ঢাকা পরিবহন"), 201)["id"]


@pytest.mark.parametrize(
    ("field", "value"),
    [("name", " "), ("id", "A b"), ("id", "x" * 21), ("time_zone", "Mars"), ("currency", "EURO")],
)
def test_an_invalid_field_is_named(sqlite_shop, field, value):
    user = sqlite_shop.user()
    assert invalid(user.post("orgs", **{"name": "Coaches", field: value}))["field"] == field
    assert ok(user.get("orgs")) == []


def test_an_id_cannot_take_over_an_organisation_or_trips(shop):
    user, with_trips = shop.user(), unique("org")
    shop.trip(trip_id=f"org.{with_trips}:1")
    for taken in (shop.org().id, "default", with_trips):
        conflict(user.post("orgs", name="Coaches", id=taken))


def test_creation_can_be_limited(new_shop):
    shop = new_shop(orgs={"self_service": False, "max_per_user": 1})
    forbidden(shop.user().post("orgs", name="Coaches"))
    ok(shop.organizer.post("orgs", name="Coaches"), 201)
    conflict(shop.organizer.post("orgs", name="Coaches"))


def test_a_request_selects_its_organisation(shop):
    user = shop.user()
    ids = [ok(user.post("orgs", name=name), 201)["id"] for name in ("North", "South")]
    assert invalid(user.get("orgs/current"))["field"] == "X-Organisation"
    north, south = (user.header("X-Organisation", org) for org in ids)
    assert [ok(client.get("orgs/current"))["id"] for client in (north, south)] == ids
    forbidden(user.header("X-Organisation", "unknown").get("orgs/current"))
    assert ok(shop.admin.header("X-Organisation", ids[0]).get("orgs/current"))["role"] == "owner"

    key, body = unique("key"), {"email": address(), "role": "analyst"}
    first = ok(north.keyed(key).post("orgs/invites", **body), 201)
    assert ok(north.keyed(key).post("orgs/invites", **body), 201) == first
    refused(south.keyed(key).post("orgs/invites", **body), 422, "IDEMPOTENCY_MISMATCH")


def test_an_invitation_works_once_and_only_for_its_address(shop):
    org, email = shop.org(name="<b>Coaches</b>"), address()
    invitation = ok(org.owner.post("/v1/orgs/invites", email=email.upper(), role="manager"), 201)
    assert (invitation["email"], invitation["link"]) == (email, None)
    token = invitation_token(shop, email, org.name)
    assert "<b>" not in body_of(shop.mail.wait(email), "html")
    preview = ok(shop.public.post("orgs/invites/preview", token=token))
    assert preview == {"org_name": org.name, "email": email, "role": "manager"}
    assert token not in str(shop.db.dump())

    forbidden(shop.user().post("orgs/invites/accept", token=token))
    user = shop.user(email=email)
    replies = concurrently(*[lambda: user.post("orgs/invites/accept", token=token)] * 3)
    assert sorted(reply.status_code for reply in replies) == [200, 400, 400]
    assert roles(org) == {org.owner.id: "owner", user.id: "manager"}
    assert ok(org.owner.get("orgs/invites")) == []
    conflict(org.invite(email))


@pytest.mark.parametrize("cause", ["withdrawn", "replaced", "expired", "inviter removed"])
def test_an_invitation_ends(shop, cause):
    org = shop.org()
    user, token = invited(org, by=org.staff("manager"))
    [invitation] = ok(org.owner.get("orgs/invites"))
    if cause == "withdrawn":
        ok(org.owner.delete(f"orgs/invites/{invitation['id']}"))
    elif cause == "replaced":
        ok(org.invite(user.email, "conductor"), 201)
    elif cause == "expired":
        update = "UPDATE invitations SET expires_at = expires_at - ? WHERE id = ?"
        shop.db.query(update, 7 * 86_400_000, invitation["id"])
    else:
        ok(org.owner.delete(f"orgs/staff/{org.staff('manager').id}"))
    invalid(user.post("orgs/invites/accept", token=token))
    assert user.id not in roles(org)


def test_without_email_the_inviter_gets_the_link(new_shop):
    shop = new_shop(payments={"provider": "sandbox"}, email=None)
    user = shop.user()
    link = ok(shop.org().invite(user.email), 201)["link"]
    ok(user.post("orgs/invites/accept", token=link.split("token=")[1]))


def test_only_owners_manage_owners(shop):
    org = shop.org()
    manager = org.staff("manager")
    invitation = ok(org.invite(address(), "owner"), 201)
    forbidden(org.invite(address(), "owner", by=manager))
    forbidden(org.invite(invitation["email"], "analyst", by=manager))
    forbidden(manager.delete(f"orgs/invites/{invitation['id']}"))
    forbidden(manager.put(f"orgs/staff/{manager.id}", role="owner"))
    forbidden(manager.put(f"orgs/staff/{org.owner.id}", role="analyst"))
    forbidden(manager.delete(f"orgs/staff/{org.owner.id}"))
    assert ok(org.owner.get("orgs/invites")) == [invitation]


def test_a_change_of_role_applies_at_once(shop):
    org = shop.org()
    member = org.staff("manager").at(shop.other_edge)
    ok(member.get("orgs/invites"))
    ok(org.owner.put(f"orgs/staff/{member.id}", role="conductor"))
    forbidden(member.get("orgs/invites"))
    ok(org.owner.delete(f"orgs/staff/{member.id}"))
    forbidden(member.get("orgs/staff"))
    not_found(org.owner.delete(f"orgs/staff/{member.id}"))


def test_one_owner_remains(shop):
    org = shop.org()
    conflict(org.owner.put(f"orgs/staff/{org.owner.id}", role="manager"))
    owners = [org.owner, org.hire("owner").at(shop.other_edge)]
    replies = concurrently(*[lambda owner=owner: owner.post("orgs/leave") for owner in owners])
    assert sorted(reply.status_code for reply in replies) == [200, 409]


def test_a_plan_limits_staff_until_an_admin_changes_it(shop):
    org = shop.org()
    invalid(shop.admin.put(f"admin/orgs/{org.id}/plan", plan="gold"))
    ok(shop.admin.put(f"admin/orgs/{org.id}/plan", plan="starter"))
    replies = concurrently(*[lambda: org.invite(address())] * 12)
    refusals = [reply for reply in replies if not reply.is_success]
    expected = {"resource": "staff", "limit": 10}
    assert [refused(reply, 409, "PLAN_LIMIT_REACHED") for reply in refusals] == [expected] * 3
    usage = ok(org.owner.get("orgs/usage"))
    assert usage["used"]["staff"] == usage["limits"]["staff"] == 10
    assert usage["cluster_tenant"] is None
    ok(shop.admin.put(f"admin/orgs/{org.id}/plan", plan="business"))
    ok(org.invite(address()), 201)


def test_usage_is_metered_per_organisation(new_shop, backend):
    shop = new_shop(backend, payments={"provider": "sandbox"})
    org, other = shop.org(), shop.org()
    show = org_show(shop, org)
    ok(shop.user().reserve(show, "2A"), 201)
    code = Purchase(shop, show, "1A", "1B").codes()[0]
    ok(org.owner.post("operator/check-ins", code=code, any_time=True))
    assert org.owner.post("operator/check-ins", code=code, any_time=True).is_client_error
    months = ok(org.owner.get("orgs/usage"))["months"]
    expected = {"trips_published": 1, "tickets_sold": 2, "check_ins": 1}
    assert {meter: sum(month[meter] for month in months) for meter in expected} == expected
    assert ok(other.owner.get("orgs/usage"))["months"] == []


@pytest.fixture(scope="module")
def secure_cluster(run_cluster):
    with run_cluster(secure=True) as cluster:
        yield cluster


def test_an_organisation_is_a_tenant_with_its_plans_limits(new_shop, secure_cluster, backend):
    cluster, certs = secure_cluster, secure_cluster.directory / "certs"
    files = {"ca": "ca.crt", "cert": "edge.crt", "key": "edge.key", "ops_cert": "admin.crt"}
    access = {f"{name}_file": str(certs / file) for name, file in files.items()}
    plans = {"small": {"trips": 1, "rate": 500}, "large": {"trips": 3}}
    shop = new_shop(backend, cluster, access=access, orgs={"plans": plans, "default_plan": "small"})
    org = shop.org()
    name = ok(org.owner.get("orgs/usage"))["cluster_tenant"]

    def limits():
        [tenant] = [it for it in cluster.cli("tenant", "list")["tenants"] if it["name"] == name]
        assert tenant["prefix"] == org.trip_prefix
        return tenant["max_trips"] or 0, tenant["rate"] or 0

    def live_tokens():
        tokens = cluster.cli("token", "list")["tokens"]
        return [it["id"] for it in tokens if it["tenant"] == name and it["state"] != "revoked"]

    def open_trip(number):
        layout = {"name": "Club", "zones": [{"name": "Floor", "capacity": 5}]}
        return shop.gateway.post("trips", trip_id=f"{org.trip_prefix}{number}", layout=layout)

    def is_over_quota(response):
        return response.json().get("error", {}).get("code") == "QUOTA_EXCEEDED"

    assert limits() == (1, 500)
    ok(open_trip(1), 201)
    assert is_over_quota(open_trip(2))
    shop.trip()
    ok(shop.admin.put(f"admin/orgs/{org.id}/plan", plan="large"))
    assert limits() == (3, 0)
    ok(open_trip(2), 201)

    [token] = live_tokens()
    cluster.cli("token", "revoke", token)
    until(lambda: open_trip(3).is_success)
    assert is_over_quota(open_trip(4))
    assert len(live_tokens()) == 1
    assert ok(org.owner.get("orgs/usage"))["used"]["trips"] == 3
    assert "sgt_" not in str(shop.db.dump()) + shop.logs()

    squatted = unique("org")
    cluster.cli("tenant", "create", f"org-{squatted}", "--prefix", f"{squatted}/")
    conflict(shop.user().post("orgs", name="Coaches", id=squatted))
