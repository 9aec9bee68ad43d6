"""Tokens of an external OIDC issuer."""

import time
from contextlib import closing

import pytest

from harness.client import ok, unauthorized
from harness.order import Order
from harness.receivers import Issuer
from harness.shop import PASSWORD, address
from harness.waiting import concurrently, until


@pytest.fixture
def issuer():
    with closing(Issuer()) as server:
        yield server


def me(shop, token):
    return shop.public.bearer(token).get("auth/me")


def test_subject_gets_one_account_and_can_buy(new_shop, backend, issuer):
    shop = new_shop(backend, oidc=issuer.settings)
    claims = {"sub": "subject", "email": address(), "email_verified": True, "role": "admin"}
    tokens = [issuer.token(algorithm, **claims) for algorithm in ("RS256", "ES256")]
    first, second = concurrently(*[lambda token=token: ok(me(shop, token)) for token in tokens])
    assert first == second
    assert (first["role"], first["email"]) == ("user", claims["email"])
    unauthorized(shop.public.post("auth/login", email=claims["email"], password=PASSWORD))
    user = shop.signed_in({"access_token": tokens[0], "user": first})
    Order(shop, user=user).buy().assert_booked()
    ok(user.post("auth/logout"))
    unauthorized(user.get("auth/me"))


def test_accounts_are_not_linked_by_address(new_shop, backend, issuer):
    shop = new_shop(backend, oidc=issuer.settings)
    local = shop.user()
    token = issuer.token(sub=local.id, email=local.email, email_verified=True)
    assert ok(me(shop, token))["id"] != local.id
    assert shop.login(local.email).id == local.id
    assert not ok(me(shop, issuer.token(email=address(), email_verified=False)))["email"]


def test_invalid_tokens_create_no_account(new_shop, issuer):
    shop = new_shop(oidc=issuer.settings)
    now = int(time.time())
    for change in (
        *({claim: None} for claim in ("iss", "aud", "sub", "exp")),
        {"iss": "other"},
        {"aud": "other"},
        {"exp": now - 600},
        {"nbf": now + 600},
        {"headers": {}},
        {"headers": {"kid": "unknown"}},
        {"headers": {"kid": "ES256"}},
    ):
        assert me(shop, issuer.token(**change)).status_code == 401, change
    with closing(Issuer()) as other:
        unauthorized(me(shop, other.token(iss=issuer.url)))
    assert shop.db.query("SELECT * FROM users") == []


def test_new_issuer_key_is_fetched(new_shop, issuer):
    issuer.published = ["RS256"]
    shop = new_shop(oidc=issuer.settings)
    ok(me(shop, issuer.token("RS256")))
    unauthorized(me(shop, issuer.token("ES256")))
    issuer.published = ["ES256"]
    until(lambda: me(shop, issuer.token("ES256")).is_success)


def test_issuer_must_be_configured(sqlite_shop, issuer):
    unauthorized(me(sqlite_shop, issuer.token()))
