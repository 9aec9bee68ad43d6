"""Links that the shop sends to verify an address or a phone number, or to reset a password."""

import re
from collections.abc import Callable

from httpx import Response

from harness.client import ok
from harness.receivers import body_of
from harness.shop import Shop, User
from harness.waiting import until


def tokens(shop: Shop, recipient: str) -> list[str]:
    texts = [*map(body_of, shop.mail.to(recipient)), *(it["Body"] for it in shop.sms.to(recipient))]
    return re.findall(r"#/(?:verify|reset)\?token=(\w+)", "\n".join(texts))


def token_after(shop: Shop, recipient: str, request: Callable[[], Response]) -> str:
    """The token that `request` sends to `recipient`."""
    count = len(tokens(shop, recipient))
    response = request()
    assert response.is_success, response.text
    return until(lambda: tokens(shop, recipient)[count:])[0]


def verification_token(shop: Shop, user: User, channel: str = "email") -> str:
    me = ok(user.get("auth/me"))
    recipient = me["phone"] if channel == "sms" else me["pending_email"] or me["email"]
    return token_after(shop, recipient, lambda: user.post("auth/me/verification", channel=channel))


def confirm(user: User, token: str) -> Response:
    return user.post("auth/me/verification/confirm", token=token)


def verify(shop: Shop, user: User, channel: str = "email") -> User:
    ok(confirm(user, verification_token(shop, user, channel)))
    return user
