"""PDF tickets: their codes, links, fonts and storage."""

import re
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import httpx
import jwt
import pytest

from harness.client import HTTP, not_found, ok, refused
from harness.order import await_idle
from harness.processes import free_port, seatgrid
from harness.receivers import body_of
from harness.shop import REPLACEMENT, stops
from harness.tickets import Purchase, fonts_of, org_show, pdf_of, scan, standing_show, text_of
from harness.waiting import DEADLINE_S, from_now, until, until_equal
from testkit.processes import ROOT

sys.path.append(str(Path(__file__).resolve().parents[3] / "benches/soak"))
from seaweed import s3_server

SANDBOX = {"payments": {"provider": "sandbox"}}
NOTO = "/usr/share/fonts/truetype/noto"


@pytest.fixture(scope="module")
def shop(run_shop):
    with run_shop(**SANDBOX) as shop:
        yield shop


def stored(shop, purchase):
    await_idle(shop)
    return list((shop.db.path.parent / "tickets").glob(f"*/{purchase.id}/*"))


def link_in(message):
    return re.search(r"http\S+/pdf\S+", body_of(message))[0]


def test_the_emailed_link_gives_a_pdf_whose_codes_scan_and_verify(shop):
    times = [f"2099-01-04T{time}:00Z" for time in ("07:15", "08:00", "09:30")]
    route = [s | {"arrival": t, "departure": t} for s, t in zip(stops(1, 2, 3), times, strict=True)]
    show = org_show(shop, stops=route)
    purchase = Purchase(shop, show, "1A", "1B", user=shop.user(full_name="Nguyễn Thị Minh"))
    message = shop.mail.wait(purchase.user.email)
    assert link_in(message).split("?")[1] in body_of(message, "html")
    pdf = pdf_of(HTTP.get(link_in(message)))
    assert [file.read_bytes() for file in stored(shop, purchase)] == [pdf]
    text = text_of(pdf)
    printed = "Coaches", "Nguyễn Thị Minh", "Central", "4 Jan 2099", "1B", "30.00 EUR"
    assert all(part in text for part in printed), text

    codes = scan(pdf)
    assert codes == purchase.codes()
    keys = jwt.PyJWKSet.from_dict(shop.public.get("/.well-known/ticket-keys.json").json())
    claims = [jwt.decode(c, keys[jwt.get_unverified_header(c)["kid"]], ["EdDSA"]) for c in codes]
    assert [(it["id"], it["trip"], it["seat"]) for it in claims] == [
        (purchase.id, show["trip_id"], seat) for seat in ("1A", "1B")
    ]
    assert "Minh" not in str(claims)


def test_the_pdf_and_the_code_have_the_whole_name_of_the_zone(shop):
    zone = "Zweiter Rang Mitte mit eingeschränkter Sicht auf die Bühne"
    layout = {"name": "Hall", "zones": [{"name": zone}], "rows": [["1A"]]}
    show = org_show(shop, prices=[{"amount": 1000}], layout=layout)
    pdf = Purchase(shop, show, "1A").pdf()
    assert set(zone.split()) <= set(text_of(pdf).split())
    [code] = scan(pdf)
    assert jwt.decode(code, options={"verify_signature": False})["zone"] == zone


def test_a_changed_seat_or_time_gives_a_new_ticket_under_the_old_link(shop):
    purchase = Purchase(shop, org_show(shop), "1A")
    link, [old_code] = link_in(shop.mail.wait(purchase.user.email)), purchase.codes()
    [old_file] = stored(shop, purchase)
    ok(shop.inventory(purchase.show).post("update", layout=REPLACEMENT, stops=stops(30, 31, 32)))
    notice = shop.mail.wait(purchase.user.email, 2)
    [seat] = ok(purchase.user.get(purchase.path))["seats"]
    pdf = pdf_of(HTTP.get(link))
    assert seat != "1A"
    assert seat in text_of(pdf).split()
    assert pdf_of(HTTP.get(link_in(notice))) == pdf
    [file] = stored(shop, purchase)
    assert file != old_file
    assert file.read_bytes() == pdf
    # A passenger who kept the first printout still boards, and is told the new seat.
    admission = ok(shop.gate.post("check-ins", code=old_code, any_time=True))
    assert (admission["outdated"], admission["ticket"]["seat"]) == (True, seat)
    refused(shop.gate.post("check-ins", code=scan(pdf)[0], any_time=True), 409, "TICKET_USED")


def test_a_refund_ends_the_link_and_deletes_the_file(shop):
    purchase = Purchase(shop, org_show(shop), "1A")
    link = purchase.tickets()["pdf_url"]
    assert stored(shop, purchase)
    purchase.refund()
    refused(shop.public.get(link), 410, "TICKET_CANCELLED")
    refused(purchase.user.get(f"{purchase.path}/tickets"), 410, "TICKET_CANCELLED")
    assert stored(shop, purchase) == []
    unpaid = ok(purchase.user.reserve(purchase.show, "2A"), 201)
    refused(purchase.user.get(f"bookings/{unpaid['id']}/tickets"), 409, "CONFLICT")


def test_erasure_deletes_the_file(shop):
    purchase = Purchase(shop, org_show(shop), "1A", user=shop.user(full_name="Erin Erased"))
    link = purchase.tickets()["pdf_url"]
    ok(shop.inventory(purchase.show).post("update", stops=stops(-3, -2, -1)))
    until(lambda: ok(purchase.user.get(purchase.path))["departs_at"] < from_now())
    assert stored(shop, purchase)
    ok(shop.admin.post(f"admin/users/{purchase.user.id}/erase"), 202)
    assert stored(shop, purchase) == []
    assert "Erin" not in text_of(pdf_of(shop.public.get(link)))


def test_links_expire_and_cannot_be_altered(new_shop):
    shop = new_shop(**SANDBOX, tickets={"link_ttl_s": 1})
    show = shop.show()
    purchase, other = Purchase(shop, show, "1A"), Purchase(shop, show, "1B")
    link = purchase.tickets()["pdf_url"]
    not_found(shop.public.get(link.replace(purchase.id, other.id)))
    not_found(shop.public.get(link.replace("token=", "token=9")))
    refused(until(lambda: shop.public.get(link), lambda r: r.is_error), 410, "LINK_EXPIRED")
    in_browser = shop.public.header("Accept", "text/html").get(link)
    assert in_browser.headers["Location"] == f"/#/bookings/{purchase.id}"


def test_general_admission_gets_a_ticket_each_and_a_large_group_one_for_all(shop):
    org = shop.org()
    ok(org.owner.put("operator/fraud", limits={"unpaid_tickets": 101}))
    show = standing_show(shop, 200, org)
    assert len(set(scan(Purchase(shop, show, quantity=2).pdf()))) == 2
    [code] = scan(Purchase(shop, show, quantity=101).pdf())
    assert ok(shop.gate.post("check-ins", code=code, any_time=True))["ticket"]["admits"] == 101


def test_other_scripts_use_the_fallback_fonts_and_a_missing_glyph_is_logged(new_shop):
    fonts = [f"{NOTO}/NotoSans{script}-Regular.ttf" for script in ("Bengali", "Thai")]
    shop = new_shop(**SANDBOX, tickets={"fallback_fonts": fonts, "font_directories": []})
    show = shop.show()
    name = "Ζωή Юлия שרה مريم রবীন্দ্রনাথ สมชาย"
    pdf = Purchase(shop, show, "1A", user=shop.user(full_name=name)).pdf()
    assert fonts_of(pdf) == {"DejaVuSans", "NotoSansBengali-Regular", "NotoSansThai-Regular"}
    text = text_of(pdf)
    assert all(word in text for word in ("Ζωή", "Юлия", "שרה", "রবীন্দ্রনাথ", "สมชาย")), text
    assert "missing glyph" not in shop.logs()
    assert scan(Purchase(shop, show, "1B", user=shop.user(full_name="李" * 200)).pdf())
    assert re.search(r"missing glyph.*U\+674E.*Hani", shop.logs())


def test_the_fonts_of_the_image_print_chinese_thai_and_hindi_names(shop):
    packages = re.findall(r"fonts-[\w-]+", (ROOT / "deploy/Dockerfile").read_text())
    files = subprocess.check_output(["dpkg", "--listfiles", *packages], text=True).split()
    name = "李明 สมชาย राहुल"
    pdf = Purchase(shop, shop.show(), "1A", user=shop.user(full_name=name)).pdf()
    assert all(word in text_of(pdf) for word in name.split())
    # A CJK font's name also has its region and encoding.
    used = {re.sub("jp|-Identity-H", "", font) for font in fonts_of(pdf) - {"DejaVuSans"}}
    assert len(used) == 3
    assert used <= {Path(file).stem for file in files}


@pytest.mark.parametrize(
    ("key", "value", "reason"),
    [
        ("FONT", __file__, "not a TrueType or OpenType font"),
        ("FALLBACK_FONTS", "absent.ttf", "absent.ttf: No such file"),
        ("STORAGE", "ftp://tickets", "must be a directory or s3://"),
        ("STORAGE", "s3://tickets", "no S3 credentials"),
        ("REDIRECT", "true", "needs storage in S3"),
    ],
)
def test_bad_settings_name_their_key(shop, key, value, reason):
    command = "edge", "--config", shop.edge.config, "--listen", "127.0.0.1:0"
    error = seatgrid(*command, status=2, env={f"SEATGRID_EDGE__TICKETS__{key}": value}).stderr
    assert f"edge.tickets.{key.lower()}" in error
    assert reason in error


def test_a_crash_while_storing_leaves_one_file(new_shop):
    shop = new_shop(**SANDBOX, saga={"step_timeout_ms": 5000})
    user, show = shop.user(), shop.show()
    shop.edge.restart(SEATGRID_CRASH_AT="ticket_stored")
    with suppress(httpx.TransportError):
        Purchase(shop, show, "1A", user=user)
    assert shop.edge.process.wait(DEADLINE_S) == -signal.SIGABRT
    shop.edge.start()
    await_idle(shop)
    [file] = (shop.db.path.parent / "tickets").rglob("*.pdf")
    assert pdf_of(HTTP.get(link_in(shop.mail.wait(user.email)))) == file.read_bytes()


def test_storage_in_s3(new_shop):
    shop = new_shop("postgres", **SANDBOX)
    show, location = shop.show(), {"SEATGRID_EDGE__TICKETS__STORAGE": "s3://seatgrid/shop/pdf"}
    # PostgreSQL has no default storage, so this is rendered for the download.
    assert Purchase(shop, show, "2A").pdf().startswith(b"%PDF")
    with s3_server(free_port(offsets=range(8))) as s3:
        shop.edge.restart(**s3, **location, SEATGRID_EDGE__TICKETS__REDIRECT="true")
        kept, refunded = Purchase(shop, show, "1A"), Purchase(shop, show, "1B")
        await_idle(shop)
        urls = [
            shop.public.get(p.tickets()["pdf_url"]).headers["Location"] for p in (kept, refunded)
        ]
        assert urls[0].startswith(f"{s3['AWS_ENDPOINT_URL']}/seatgrid/shop/pdf/{kept.user.id}/")
        pdf = pdf_of(HTTP.get(urls[0]))
        assert scan(pdf) == kept.codes()
        assert HTTP.get(urls[0].split("?")[0]).status_code == 403
        pdf_of(HTTP.get(urls[1]))
        refunded.refund()
        until_equal(lambda: HTTP.get(urls[1]).status_code, 404)

        shop.edge.restart(**s3, **location)
        assert kept.pdf() == pdf
        assert "cannot read the stored ticket" not in shop.logs()
    # Buyers get their tickets while the bucket is unreachable.
    assert kept.pdf() == pdf
    assert "cannot read the stored ticket" in shop.logs()
