"""Buys an organisation's tickets, and reads their PDFs with Poppler and ZBar."""

import subprocess
import tempfile
from pathlib import Path

from harness.client import ok, unique
from harness.shop import PRICES, standing


def org_show(shop, org=None, prices=PRICES, **fields):
    trip = shop.trip(trip_id=(org or shop.shared_org).trip_prefix + unique("trip"), **fields)
    return ok(shop.admin.post("shows", trip_id=trip.id, currency="EUR", prices=prices), 201)


def standing_show(shop, capacity, org=None):
    return org_show(shop, org, PRICES[:1], layout=standing(capacity))


class Purchase:
    """A confirmed booking in a shop with the sandbox provider."""

    def __init__(self, shop, show, *seats, user=None, **fields):
        self.shop, self.show, self.user = shop, show, user or shop.user()
        booking = ok(self.user.reserve(show, *seats, **fields), 201)
        self.id, self.amount = booking["id"], booking["amount"]
        self.path = f"bookings/{self.id}"
        self.payment = ok(self.user.pay(booking), 201)
        ok(self.user.post(f"payments/{self.payment['id']}/sandbox", outcome="succeed"), 202)
        self.user.await_status(self.path, "confirmed")

    def tickets(self):
        return ok(self.user.get(f"{self.path}/tickets"))

    def codes(self):
        return [ticket["code"] for ticket in self.tickets()["tickets"]]

    def pdf(self):
        return pdf_of(self.shop.public.get(self.tickets()["pdf_url"]))

    def refund(self):
        ok(self.user.post(f"{self.path}/cancel"))
        self.user.await_status(f"payments/{self.payment['id']}", "refunded")


def pdf_of(response):
    assert response.status_code == 200, response.text
    assert response.headers["Content-Type"] == "application/pdf"
    return response.content


def _run(*command, stdin=None):
    return subprocess.run(command, input=stdin, check=True, capture_output=True).stdout.decode()


def text_of(pdf):
    return _run("pdftotext", "-", "-", stdin=pdf)


def fonts_of(pdf):
    """The names of the embedded fonts, without their subset tags."""
    rows = _run("pdffonts", "-", stdin=pdf).splitlines()[2:]
    return {row.split()[0].split("+")[-1] for row in rows}


def scan(pdf):
    """The QR code of each page, at the resolution of a phone's screen."""
    with tempfile.TemporaryDirectory() as directory:
        _run("pdftoppm", "-r", "130", "-gray", "-", f"{directory}/page", stdin=pdf)
        pages = sorted(Path(directory).iterdir())
        return _run(
            "zbarimg", "-q", "--raw", "--nodbus", "-Sdisable", "-Sqr.enable", *pages
        ).split()
