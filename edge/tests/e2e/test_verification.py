"""Verification of addresses and phone numbers, and the change of an address."""

from collections.abc import Callable
from contextlib import closing

from httpx import Response

from harness.accounts import confirm, token_after, tokens, verification_token, verify
from harness.client import invalid, not_found, ok, refused, unauthorized
from harness.order import Order, await_idle
from harness.orgs import invitation_token
from harness.receivers import Issuer, body_of
from harness.shop import PASSWORD, Shop, User, address
from harness.waiting import until


def is_verified(user: User) -> bool:
    return ok(user.get("auth/me"))["email_verified"]


def change(user: User, email: str, password: str = PASSWORD) -> Response:
    return user.post("auth/me/email", email=email, password=password)


def change_token(shop: Shop, user: User, email: str) -> str:
    return token_after(shop, email, lambda: change(user, f" {email.upper()}"))


def reset_token(shop: Shop, email: str) -> str:
    return token_after(shop, email, lambda: shop.public.post("auth/forgot-password", email=email))


def reset(shop: Shop, token: str) -> Response:
    return shop.public.post("auth/reset-password", token=token, password=PASSWORD)


def test_a_purchase_does_not_wait_for_verification(shop: Shop) -> None:
    user = shop.user(send_verification=True)
    [token] = until(lambda: tokens(shop, user.email))
    Order(shop, user=user).buy()
    assert not is_verified(user)
    assert token not in str(shop.db.dump())
    assert ok(confirm(user.at(shop.other_edge), token))["email_verified"]
    refused(user.post("auth/me/verification"), 409, "CONFLICT")


def test_a_link_works_once_for_its_own_account_until_it_expires(shop: Shop) -> None:
    user = shop.user()
    expired = verification_token(shop, user)
    shop.db.query("UPDATE verification_tokens SET expires_at = 1 WHERE user_id = ?", user.id)
    first, second = (verification_token(shop, user) for _ in range(2))
    invalid(confirm(user, expired))
    invalid(confirm(shop.user(), first))
    ok(confirm(user, first))
    for token in (first, second):
        invalid(confirm(user, token))


def test_a_phone_number_is_verified_until_it_changes(shop: Shop) -> None:
    user = shop.user(phone="+15005550101")
    outdated = verification_token(shop, user, "sms")
    ok(user.put("auth/me", phone="+15005550102"))
    invalid(confirm(user, outdated))
    assert not is_verified(verify(shop, user, "sms"))
    assert ok(user.put("auth/me", full_name="Ann", phone="+1 500 555 0102"))["phone_verified"]
    assert not ok(user.put("auth/me", phone="+15005550103"))["phone_verified"]
    assert shop.mail.to(user.email) == []


def test_a_reset_an_invitation_and_the_command_line_prove_an_address(shop: Shop) -> None:
    email, invited, org = shop.user().email, shop.user(), shop.org()
    ok(reset(shop, reset_token(shop, email)))
    ok(org.invite(invited.email), 201)
    ok(invited.post("orgs/invites/accept", token=invitation_token(shop, invited.email, org.name)))
    assert [is_verified(user) for user in (shop.login(email), invited, shop.admin)] == [True] * 3


def test_a_shop_without_mail_verifies_no_address(new_shop: Callable[..., Shop]) -> None:
    shop = new_shop(payments={"provider": "sandbox"}, email=None)
    user = shop.user(send_verification=True)
    refused(user.post("auth/me/verification"), 409, "CONFLICT")
    refused(change(user, address()), 409, "CONFLICT")
    link = ok(shop.org().invite(user.email), 201)["link"]
    ok(user.post("orgs/invites/accept", token=link.partition("token=")[2]))
    assert ok(user.get("auth/me")) == user.session["user"]


def test_the_issuer_verifies_an_oidc_address(new_shop: Callable[..., Shop], backend: str) -> None:
    with closing(Issuer()) as issuer:
        shop = new_shop(backend, oidc=issuer.settings)
        for verified in (False, True):
            token = issuer.token(sub="ann", email="ann@example.com", email_verified=verified)
            user = shop.signed_in({"access_token": token})
            assert is_verified(user) == verified
        refused(change(user, address()), 409, "CONFLICT")


def test_an_address_changes_once_the_new_one_is_confirmed(shop: Shop) -> None:
    user, new = verify(shop, shop.user()), address()
    assert invalid(change(user, new, "wrong"))["field"] == "password"
    old_reset, token = reset_token(shop, user.email), change_token(shop, user, new)
    assert ok(shop.login(user.email).get("auth/me"))["pending_email"] == new
    assert new not in str(shop.db.dump())
    me = ok(confirm(user, token))
    assert (me["email"], me["email_verified"], me["pending_email"]) == (new, True, None)
    assert new in body_of(shop.mail.wait(user.email, 3))
    assert shop.login(new).id == user.id
    unauthorized(shop.public.post("auth/login", email=user.email, password=PASSWORD))
    invalid(reset(shop, old_reset))


def test_a_mistyped_address_is_not_told_the_right_one(shop: Shop) -> None:
    user, new = shop.user(), address()
    change_token(shop, user, new)
    verify(shop, user)
    notice = shop.mail.wait(user.email)
    assert "was changed" in notice["Subject"]
    assert new not in body_of(notice) + body_of(notice, "html")


def test_a_change_ends_when_replaced_cancelled_or_the_password_is_reset(shop: Shop) -> None:
    user = shop.user()
    replaced, cancelled = (change_token(shop, user, address()) for _ in range(2))
    invalid(confirm(user, replaced))
    assert ok(change(user, user.email))["pending_email"] is None
    invalid(confirm(user, cancelled))
    token = change_token(shop, user, address())
    ok(user.post("auth/reset-password", token=reset_token(shop, user.email), password=PASSWORD))
    invalid(confirm(shop.login(user.email), token))


def test_a_change_cannot_take_another_accounts_address(shop: Shop) -> None:
    user, new = shop.user(), address()
    token = change_token(shop, user, new)
    shop.user(email=new)
    refused(confirm(user, token), 409, "EMAIL_TAKEN")
    refused(change(user, new), 409, "EMAIL_TAKEN")


def test_an_unverified_address_neither_shows_nor_erases_an_invitation(shop: Shop) -> None:
    org, email = shop.org(), address()
    ok(org.invite(email), 201)
    await_idle(shop)
    stranger = shop.user(email=email)
    records = ok(stranger.get("auth/me/export"))["records"]
    assert records["invitations"] == records["deliveries"] == []
    ok(stranger.post("auth/me/erase", password=PASSWORD), 202)
    await_idle(shop)
    records = ok(verify(shop, shop.user(email=email)).get("auth/me/export"))["records"]
    assert [row["email"] for row in records["invitations"]] == [email]
    assert records["deliveries"][0]["template"] == "staff_invitation"


def test_a_gateway_has_no_registration_and_queues_no_mail(new_shop: Callable[..., Shop]) -> None:
    shop = new_shop(gateway_only=True)
    for path in ("register", "forgot-password", "reset-password", "me/verification", "me/email"):
        not_found(shop.admin.post(f"auth/{path}"))
    owner = shop.staff("user")
    ok(owner.post("orgs", name="Coast Coaches"), 201)
    assert ok(owner.post("orgs/invites", email=address(), role="analyst"), 201)["link"]
    assert shop.jobs() == []
