"""OIDC issuers with unusual claims, and issuers that hang."""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

from harness.accounts import confirm, token_after
from harness.client import invalid, ok, refused, unauthorized
from harness.faulty_peers import Canned, Link, calls, http_answer
from harness.order import Order
from harness.receivers import Issuer
from harness.shop import Shop, User, address
from harness.waiting import until

NewShop = Callable[..., Shop]


@pytest.fixture
def issuer() -> Iterator[Issuer]:
    with closing(Issuer()) as server:
        yield server


def sign_in(shop: Shop, token: str) -> User:
    profile = ok(shop.public.bearer(token).get("auth/me"))
    return shop.signed_in({"access_token": token, "user": profile})


def link_to(shop: Shop, user: User, email: str) -> str:
    return token_after(shop, email, lambda: user.post("auth/me/email", email=email))


def test_claims_are_configurable(new_shop: NewShop, issuer: Issuer) -> None:
    claim, email = "https://shop.example/email", address()
    names = {"email_claim": claim, "email_verified_claim": "xms_edov", "name_claim": "nickname"}
    shop = new_shop(oidc=issuer.settings | names | {"trust_email": True})
    for verified, expected in [(True, email), ("true", email), (None, email), (False, None)]:
        token = issuer.token(xms_edov=verified, nickname="Ann", email=[1], **{claim: email})
        profile = ok(shop.public.bearer(token).get("auth/me"))
        assert (profile["email"], profile["full_name"]) == (expected, "Ann")


def test_a_buyer_without_an_address_adds_one(
    new_shop: NewShop, issuer: Issuer, backend: str
) -> None:
    shop = new_shop(backend, oidc=issuer.settings)
    user, local = sign_in(shop, issuer.token(sub="ann", email=address())), shop.user()
    assert user.email is None
    assert invalid(local.post("auth/me/email", email=address()))["field"] == "password"
    for email in (address(), local.email):
        assert ok(confirm(user, link_to(shop, user, email)))["email_verified"]
        again = sign_in(shop, issuer.token(sub="ann", jti=email))
        assert (again.id, again.email) == (user.id, email)
    assert shop.login(local.email).id == local.id
    Order(shop, user=again).buy()
    assert "Coast express" in shop.mail.wait(again.email, 2)["Subject"]

    # An address from the issuer replaces the added one, and ends a pending change.
    link, email = link_to(shop, user, address()), address()
    assert sign_in(shop, issuer.token(sub="ann", email=email, email_verified=True)).email == email
    invalid(confirm(user, link))
    refused(user.post("auth/me/email", email=address()), 409, "CONFLICT")


def test_fractional_times_pass_and_refusals_are_logged(new_shop: NewShop, issuer: Issuer) -> None:
    shop, now = new_shop(oidc=issuer.settings), int(time.time())
    sign_in(shop, issuer.token(exp=now + 600.25, nbf=now - 1.5))
    for claims, reason in [
        ({"aud": "other"}, "edge.oidc.audience"),
        ({"iss": f"{issuer.url}/"}, "edge.oidc.issuer"),
        ({"exp": now - 600.5}, "exp has passed"),
    ]:
        token = issuer.token(**claims)
        unauthorized(shop.public.bearer(token).get("auth/me"))
        assert token not in until(shop.logs, lambda logs, reason=reason: reason in logs)


def test_an_unknown_algorithm_is_logged_with_those_that_work(
    new_shop: NewShop, issuer: Issuer
) -> None:
    rsa = ["RS384", "RS512", "PS256", "PS384", "PS512"]
    issuer.keys |= dict.fromkeys(rsa, issuer.keys["RS256"]) | {
        "ES384": ec.generate_private_key(ec.SECP384R1()),
        "ES512": ec.generate_private_key(ec.SECP521R1()),
        "EdDSA": ed25519.Ed25519PrivateKey.generate(),
    }
    issuer.published = list(issuer.keys)
    shop, token = new_shop(oidc=issuer.settings), issuer.token("ES512")
    unauthorized(shop.public.bearer(token).get("auth/me"))
    [line] = until(lambda: [it for it in shop.logs().splitlines() if "alg is none of" in it])
    assert token not in line
    for algorithm in issuer.keys.keys() - {"ES512"}:
        assert algorithm in line
        sign_in(shop, issuer.token(algorithm))


def test_known_keys_do_not_wait_for_a_hanging_issuer(new_shop: NewShop, issuer: Issuer) -> None:
    with closing(Link(issuer.server_port)) as link, ThreadPoolExecutor() as pool:
        shop = new_shop(oidc=issuer.settings | {"jwks_url": link.url, "timeout_ms": 600_000})
        until(lambda: calls(shop, "oidc", "ok"))
        link.silent = True
        unknown = shop.public.bearer(issuer.token(headers={"kid": "new"}))
        waiting = pool.submit(unknown.get, "auth/me")
        until(lambda: link.silenced)
        sign_in(shop, issuer.token())
        assert not waiting.done()
        shop.edge.kill()


def test_an_unknown_key_gets_503_while_the_issuer_hangs(new_shop: NewShop, issuer: Issuer) -> None:
    with closing(Canned()) as peer:
        peer.answer = http_answer(200, "{", missing_bytes=1)
        shop = new_shop(oidc=issuer.settings | {"jwks_url": peer.url, "timeout_ms": 100})
        refused(shop.public.bearer(issuer.token()).get("auth/me"), 503, "UNAVAILABLE")
        assert calls(shop, "oidc", "transient") >= 1
