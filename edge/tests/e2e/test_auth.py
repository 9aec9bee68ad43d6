"""Accounts, sessions, signing keys and API keys."""

import hashlib
import re
from functools import partial

import bcrypt
import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from harness.client import invalid, ok, refused, unauthorized, unique
from harness.order import await_idle
from harness.receivers import body_of
from harness.shop import PASSWORD, address
from harness.waiting import concurrently, until_equal

# Also keeps concurrent logins overlapping.
pytestmark = pytest.mark.real_password_hashes


def refresh(shop, user):
    return shop.public.post("auth/refresh", refresh_token=user.session["refresh_token"])


def await_everywhere(shop, client, status, path="auth/me"):
    expected = [status] * len(shop.edges)
    until_equal(lambda: [client.at(edge).get(path).status_code for edge in shop.edges], expected)


def assert_revoked(shop, user):
    await_everywhere(shop, user, 401)
    unauthorized(refresh(shop, user))


def reset_token(shop, user):
    count = len(shop.mail.to(user.email))
    ok(shop.public.post("auth/forgot-password", email=f" {user.email.upper()}"), 202)
    text = body_of(shop.mail.wait(user.email, count + 1))
    return re.search(r"/#/reset\?token=([\w.-]+)", text)[1]


def reset(shop, token):
    return shop.public.post("auth/reset-password", token=token, password="a new password")


def password_hash(shop, user_id):
    return shop.db.query("SELECT * FROM users WHERE id = ?", user_id)[0]["password_hash"]


def test_profile(shop):
    user = shop.user(phone="+15005550001")
    assert user.session["expires_in"] == 900
    profile = ok(user.get("auth/me"))
    assert (profile["role"], profile["phone"]) == ("user", "+15005550001")
    changes = {"full_name": "New Name", "phone": "+15005550002"}
    ok(user.put("auth/me", **changes))
    invalid(user.put("auth/me", full_name="Other", role="admin"))
    assert ok(user.at(shop.other_edge).get("auth/me")) == profile | changes


def test_addresses_match_in_any_case_and_with_spaces(shop):
    email = address()
    user = shop.user(email=f"  {email.upper()} ")
    assert user.email == email
    assert shop.login(f"{email.title()} ").id == user.id
    refused(shop.register(email=f" {email.title()}"), 409, "EMAIL_TAKEN")
    assert [u["id"] for u in ok(shop.admin.get("admin/users", email=email.upper()))] == [user.id]
    assert shop.run("user", "create", email.upper(), status=None).returncode != 0


def test_concurrent_registrations_make_one_account(shop):
    responses = concurrently(*[partial(shop.register, email=address())] * 4)
    assert sorted(response.status_code for response in responses) == [201, 409, 409, 409]


def test_responses_do_not_reveal_accounts(shop):
    emails = shop.user().email, address()
    known, unknown = (shop.public.post("auth/login", email=e, password="incorrect") for e in emails)
    unauthorized(known)
    assert known.text == unknown.text
    known, unknown = (shop.public.post("auth/forgot-password", email=e) for e in emails)
    assert ok(known, 202) == ok(unknown, 202)
    await_idle(shop)
    assert [len(shop.mail.to(email)) for email in emails] == [1, 0]


def test_refresh_reuse_revokes_only_that_session(shop):
    first = shop.user()
    other = shop.login(first.email)
    second = shop.signed_in(ok(refresh(shop, first)))
    third = shop.signed_in(ok(refresh(shop, second)))
    await_everywhere(shop, third, 200)
    unauthorized(refresh(shop, first))
    assert_revoked(shop, third)
    ok(other.get("auth/me"))
    ok(refresh(shop, other))


def test_refresh_token_works_once_under_concurrency(shop):
    responses = concurrently(*[partial(refresh, shop, shop.user())] * 6)
    assert sorted(response.status_code for response in responses) == [200] + [401] * 5


@pytest.mark.parametrize("cause", ["logout", "admin", "role"])
def test_revocation_reaches_every_process(shop, cause):
    user = shop.user()
    await_everywhere(shop, user, 200)
    if cause == "logout":
        ok(user.post("auth/logout"))
    elif cause == "admin":
        ok(shop.admin.delete(f"admin/users/{user.id}/sessions"))
    else:
        ok(shop.admin.put(f"admin/users/{user.id}/role", role="organizer"))
    unauthorized(user.get("auth/me"))
    assert_revoked(shop, user)
    role = ok(shop.login(user.email).get("auth/me"))["role"]
    assert role == ("organizer" if cause == "role" else "user")


def test_sessions_and_revocations_survive_a_restart(new_shop, backend):
    shop = new_shop(backend)
    active, revoked = shop.user(), shop.user()
    ok(revoked.post("auth/logout"))
    shop.edge.restart()
    unauthorized(revoked.get("auth/me"))
    ok(active.get("auth/me"))


def test_password_reset(shop):
    user = shop.staff("user")
    token = reset_token(shop, user)
    invalid(shop.public.post("auth/reset-password", token=token, password="short"))
    ok(reset(shop, token))
    assert_revoked(shop, user)
    unauthorized(shop.public.post("auth/login", email=user.email, password=PASSWORD))
    assert shop.login(user.email, "a new password").id == user.id
    invalid(reset(shop, token))


def test_reset_token_expires_after_an_hour(shop):
    user = shop.user()
    token = reset_token(shop, user)
    sql = "UPDATE reset_tokens SET expires_at = expires_at - 3600000 WHERE user_id = ?"
    shop.db.query(sql, user.id)
    invalid(reset(shop, token))
    assert shop.login(user.email).id == user.id


def test_tokens_expire(new_shop, backend, clock):
    shop = new_shop(backend, clock=clock, auth={"access_ttl_s": 3, "refresh_ttl_s": 3})
    user = shop.user()
    ok(user.get("auth/me"))
    clock.advance(3)
    assert_revoked(shop, user)


def verified_key_id(edge, user):
    token = user.session["access_token"]
    document = edge.public.get("/.well-known/jwks.json").json()
    assert not any("d" in key for key in document["keys"])
    key = jwt.PyJWKSet.from_dict(document)[jwt.get_unverified_header(token)["kid"]]
    options = {"verify_aud": False, "require": ["exp"]}
    assert jwt.decode(token, key, ["EdDSA"], options=options)["sub"] == user.id
    return key.key_id


def test_key_rotation_keeps_tokens_valid(shop):
    old = shop.user()
    assert shop.admin.post("admin/signing-keys/rotate").is_success
    new = shop.user()
    for edge in shop.edges:
        ok(old.at(edge).get("auth/me"))
        ok(new.at(edge).get("auth/me"))
        assert verified_key_id(edge, old) != verified_key_id(edge, new)


def test_tokens_with_a_wrong_signature_are_refused(sqlite_shop):
    session = sqlite_shop.user().session
    token = session["access_token"]
    claims = jwt.decode(token, options={"verify_signature": False})
    header = {"kid": jwt.get_unverified_header(token)["kid"]}
    foreign = jwt.encode(claims | {"role": "admin"}, Ed25519PrivateKey.generate(), "EdDSA", header)
    ok(sqlite_shop.public.bearer(token).get("auth/me"))
    for wrong in (
        foreign,
        f"{foreign.rpartition('.')[0]}.{token.rpartition('.')[2]}",
        jwt.encode(claims, None, "none", header),
        jwt.encode(claims, "k" * 32, "HS256", header),
        session["refresh_token"],
        "a.b.c",
    ):
        unauthorized(sqlite_shop.public.bearer(wrong).get("auth/me"))


def test_imported_bcrypt_hash_is_replaced_at_login(shop):
    imported = bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()
    account = shop.cli("user", "create", address(), "--password-hash", imported)
    unauthorized(shop.public.post("auth/login", email=account["email"], password="incorrect"))
    assert password_hash(shop, account["id"]) == imported
    concurrently(*[partial(shop.login, account["email"])] * 2)
    assert password_hash(shop, account["id"]).startswith("$argon2id$")
    assert shop.login(account["email"]).id == account["id"]


def test_passwords_are_hashed_at_the_recommended_cost(sqlite_shop):
    stored = password_hash(sqlite_shop, sqlite_shop.user().id)
    assert stored.startswith("$argon2id$v=19$m=19456,t=2,p=1$")


def test_password_from_stdin_and_argon2_import(shop):
    first = shop.cli("user", "create", address(), "--password-stdin", stdin=f"{PASSWORD}\n")
    create = "user", "create", address(), "--password-hash"
    assert shop.run(*create, "not-a-hash", status=None).returncode != 0
    second = shop.cli(*create, password_hash(shop, first["id"]))
    assert shop.login(second["email"]).id == second["id"]


def test_api_key_lifecycle(shop):
    created = ok(shop.admin.post("admin/api-keys", name=unique("key"), scope="read"), 201)
    client = shop.public.header("X-API-Key", created["key"])
    await_everywhere(shop, client, 200, "trips")
    listing = shop.admin.get("admin/api-keys")
    assert created["id"] in [key["id"] for key in ok(listing)]
    assert created["key"] not in listing.text
    ok(shop.admin.delete(f"admin/api-keys/{created['id']}"))
    await_everywhere(shop, client, 401, "trips")


def test_secrets_are_stored_as_hashes_and_not_logged(shop):
    user = shop.user()
    tokens = [user.session["refresh_token"], reset_token(shop, user), shop.api_key("read")]
    await_idle(shop)
    stored = str(shop.db.dump()) + shop.logs()
    secrets = [*tokens, PASSWORD, user.session["access_token"], shop.stripe.secret]
    assert [secret for secret in secrets if secret in stored] == []
    assert all(hashlib.sha256(token.encode()).hexdigest() in stored for token in tokens)
