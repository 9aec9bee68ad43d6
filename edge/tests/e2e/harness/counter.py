"""Sales at the counter, and guests."""

import re
from typing import Any

from httpx import Response

from harness.client import Client, ok
from harness.receivers import body_of
from harness.shop import Shop, address
from harness.waiting import until

Json = dict[str, Any]


def sell(staff: Client, show: Json, *seats: str, **fields: Any) -> Response:
    body = {"places": {"show_id": show["id"], "seats": seats}, "method": "cash"} | fields
    if "Idempotency-Key" not in staff.headers:
        staff = staff.keyed()
    return staff.request("POST", "/api/v1/operator/counter/sales", json=body)


def sold(staff: Client, show: Json, *seats: str, **fields: Any) -> Json:
    return ok(sell(staff, show, *seats, **fields), 201)["booking"]


def totals(staff: Client) -> list[tuple[int, int, int, int]]:
    """Today's tickets sold and given, and cash taken and paid back, of each staff member."""
    rows = ok(staff.get("operator/counter/totals"))
    return sorted((r["tickets"], r["complimentary"], r["taken"], r["paid_back"]) for r in rows)


def new_guest(shop: Shop, show: Json, email: str | None = None) -> Response:
    details = {"email": email or address(), "full_name": "Test Guest"}
    return shop.public.post("auth/guests", show_id=show["id"], **details)


def guest_link(shop: Shop, email: str) -> dict[str, str]:
    [message, *_] = until(lambda: shop.mail.to(email))
    link = re.search(r"#/guest/(?P<booking_id>[\w-]+)/(?P<token>\w+)", body_of(message))
    return link.groupdict()
