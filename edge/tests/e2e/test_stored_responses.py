"""A stored response is replayed only to a user that may still see it."""

from collections.abc import Callable
from functools import partial

from httpx import Response

from harness.accounts import verify
from harness.client import ok, refused, unique
from harness.shop import PASSWORD, Shop, User, address
from harness.tenancy import lift, suspend
from harness.waitlist import SoldOut


def stored(user: User, path: str, **body: str) -> Callable[[], Response]:
    """Sends a write, and returns its retry."""
    retry = partial(user.keyed().post, path, **body)
    assert retry().is_success
    assert retry().headers["Idempotent-Replayed"] == "true"
    return retry


def test_a_replay_follows_the_members_present_role(shop: Shop) -> None:
    org = shop.org()
    manager = org.hire("manager")
    retry = stored(manager, "orgs/invites", email=address(), role="analyst")
    for role, status in (("analyst", 403), ("owner", 201)):
        ok(org.owner.put(f"orgs/staff/{manager.id}", role=role))
        assert retry().status_code == status
    ok(org.owner.delete(f"orgs/staff/{manager.id}"))
    refused(retry(), 403, "FORBIDDEN")


def test_a_former_organizer_gets_no_replay(shop: Shop) -> None:
    user, slug = shop.user(), unique("event")
    for role, status in (("organizer", 201), ("user", 403)):
        ok(shop.admin.put(f"admin/users/{user.id}/role", role=role))
        response = shop.login(user.email).keyed("k").post("events", slug=slug, name="Concert")
        assert response.status_code == status


def test_a_suspension_stops_replays_until_it_is_lifted(shop: Shop) -> None:
    org = shop.org()
    invitation = stored(org.owner, "orgs/invites", email=address(), role="analyst")
    event = stored(shop.staff("organizer"), "events", slug=unique("event"), name="Concert")
    for retry, org_id in ((invitation, org.id), (event, ok(event(), 201)["organisation_id"])):
        suspend(shop, org_id)
        refused(retry(), 403, "FORBIDDEN")
        lift(shop, org_id)
        ok(retry(), 201)


def test_leaving_an_organisation_can_be_retried(shop: Shop) -> None:
    ok(stored(shop.org().hire("analyst"), "orgs/leave")())


def test_erasure_removes_only_the_responses_that_name_the_user(shop: Shop) -> None:
    org, buyer = shop.org(), verify(shop, shop.user(full_name="Zoë Erased"))
    sale = SoldOut(shop, org)
    removal, other = (
        stored(org.owner, f"operator/waitlist-entries/{party.id}/remove")
        for party in (sale.join(buyer), sale.join())
    )
    invitation = stored(org.owner, "orgs/invites", email=buyer.email, role="analyst")
    assert "Zoë Erased" in removal().text
    ok(buyer.post("auth/me/erase", password=PASSWORD), 202)
    for retry in (removal, invitation):
        refused(retry(), 410, "RESPONSE_ERASED")
    ok(other())
