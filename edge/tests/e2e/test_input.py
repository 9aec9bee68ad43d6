"""Invalid values are refused, and user text stays text."""

from urllib.parse import quote

import pytest

from harness.client import invalid, ok
from harness.order import Order
from harness.receivers import body_of
from harness.shop import address

MARKUP = '<b id="x">Zoë</b> {{ 7 * 7 }} \'); DROP TABLE users; -- $1 \\'


@pytest.mark.parametrize(
    ("field", "values"),
    [
        ("email", ["", "plain", "a@", "a@example.com, b@example.com", "a" * 300 + "@example.com"]),
        ("password", ["", "p" * 7, "é" * 7, "p" * 129]),
        ("full_name", ["", "  ", "n" * 201, "Name\r\nBcc: other@example.com", "\x1b[2J"]),
        ("phone", ["12345678", "+1", "+1500555&To=1", "+" + "1" * 16]),
    ],
)
def test_invalid_registration_names_the_field(sqlite_shop, field, values):
    email = address()
    for value in values:
        assert invalid(sqlite_shop.register(**{"email": email, field: value}))["field"] == field
    ok(sqlite_shop.register(email=email, password="é" * 128), 201)


def test_invalid_selection_holds_nothing(shop):
    show, user = shop.show(), shop.user()
    trip = shop.inventory(show)
    for fields in (
        {},
        {"seats": []},
        {"seats": ["1A", "1A"]},
        {"seats": ["1A", "99Z"]},
        {"seats": ["1A", "x" * 1000]},
        {"seats": ["1A"], "quantity": 2},
        {"seats": ["1A"], "amount": 1},
        {"zone": "Roof", "quantity": 1},
        *({"zone": "Floor", "quantity": n} for n in (0, -1, 2**32 - 1, 2**64)),
        *(
            {"seats": ["1A"], "from_stop": start, "to_stop": end}
            for start, end in ((0, 0), (1, 1), (2, 1), (0, 3), (0, None), (65536, 65537))
        ),
    ):
        for response in (user.reserve(show, **fields), trip.post("holds", **fields)):
            assert response.is_client_error, fields
            assert response.json()["error"]["code"]
    assert trip.totals()["held"] == 0
    assert ok(user.get("bookings")) == []


def test_paging_bounds(shop):
    for query in ({"page": 0}, {"page": "x"}, {"per_page": 0}, {"per_page": 101}):
        invalid(shop.public.get("shows", **query))
    assert ok(shop.public.get("shows", page=2**32 - 1, per_page=100)) == []


@pytest.mark.parametrize("text", ["' OR '1'='1", "a\0b", "a\r\nX-Extra: 1", "é" * 3000], ids=len)
def test_odd_identifiers_match_nothing(shop, text):
    part = quote(text, safe="")
    for response in (
        *(shop.admin.get(f"{kind}/{part}") for kind in ("events", "shows", "bookings", "payments")),
        shop.admin.get("queue/status", show_id=text),
        shop.admin.post("bookings/reserve", trip_id=text, seats=["1A"]),
        shop.admin.delete(f"admin/api-keys/{part}"),
        shop.admin.delete(f"admin/users/{part}/sessions"),
        shop.gateway.get(f"trips/{part}"),
    ):
        assert response.status_code in (400, 404), response.url
        assert response.headers["Content-Type"] == "application/json"
        assert "X-Extra" not in response.headers


def test_static_files_stay_inside_their_directory(sqlite_shop):
    assert sqlite_shop.public.get("/assets/..%2FCargo.toml").status_code == 404


def test_markup_stays_text_in_sql_and_messages(shop):
    user = shop.user(full_name=MARKUP)
    show = shop.organizer.show(shop.organizer.event(name=MARKUP, venue=MARKUP))
    assert ok(user.get("auth/me"))["full_name"] == MARKUP
    assert ok(user.get("shows", q="'); DROP")) == [show]
    order = Order(shop, show, user).buy()
    assert order.booking["title"] == MARKUP
    assert MARKUP in shop.mail.wait(user.email)["Subject"]
    ok(order.cancel())
    # A reset greets its user by name only at a verified address.
    shop.db.query("UPDATE users SET email_verified_at = created_at WHERE id = ?", user.id)
    ok(shop.public.post("auth/forgot-password", email=user.email), 202)
    for count in (1, 2, 3):
        message = shop.mail.wait(user.email, count)
        assert [to.addr_spec for to in message["To"].addresses] == [user.email]
        assert MARKUP in body_of(message)
        assert "<b id" not in body_of(message, "html")
        assert "&lt;b id" in body_of(message, "html")
