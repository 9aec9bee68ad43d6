"""Check-in through the routes and through `seatgrid check-in`."""

import base64
import json
import re

import pytest

from harness.client import invalid, ok, refused
from harness.processes import free_port, seatgrid
from harness.receivers import body_of
from harness.shop import PASSWORD, stops
from harness.tickets import Purchase, org_show
from harness.waiting import concurrently, from_now, until

SANDBOX = {"payments": {"provider": "sandbox"}}


@pytest.fixture(scope="module")
def sqlite_shop(run_shop):
    with run_shop(**SANDBOX, tickets={"grace_s": 0}) as shop:
        yield shop


@pytest.fixture(scope="module")
def postgres_shop(run_shop):
    with run_shop("postgres", edges=2, **SANDBOX) as shop:
        yield shop


def boarding(shop):
    return org_show(shop, stops=stops(1, 2, 3))


def check_in(*args, status, **options):
    """The error code of each verdict, with `None` for an admission."""
    output = seatgrid("check-in", "-o", "json", *args, status=status, **options).stdout
    verdicts = [json.loads(line) for line in output.splitlines()]
    assert all(verdict["admitted"] == (verdict["code"] is None) for verdict in verdicts)
    return [verdict["code"] for verdict in verdicts]


def save_keys(shop, directory):
    """Returns the flags of an offline gate."""
    file = directory / "keys.json"
    file.write_text("\ufeff" + shop.public.get("/.well-known/ticket-keys.json").text + "\r\n")
    return "--keys", file, "--scans", directory / "scans"


def with_seat(code, seat):
    header, payload, signature = code.split(".")
    claims = json.loads(base64.urlsafe_b64decode(payload + "==")) | {"seat": seat}
    payload = base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip("=")
    return f"{header}.{payload}.{signature}"


def test_each_ticket_is_admitted_once(shop):
    conductor, show = shop.shared_org.staff("conductor"), boarding(shop)
    purchase = Purchase(shop, show, "1A", "1B")
    first, second = purchase.codes()
    gates = [conductor.at(edge) for edge in shop.edges * 4]
    replies = concurrently(*(lambda g=g: g.post("operator/check-ins", code=first) for g in gates))
    [admission] = [ok(reply) for reply in replies if reply.is_success]
    assert (admission["holder"], admission["ticket"]["seat"]) == ("Test Buyer", "1A")
    assert not admission["outdated"]
    for reply in (reply for reply in replies if reply.is_error):
        assert refused(reply, 409, "TICKET_USED")["checked_in_at"] == admission["checked_in_at"]
    used = [ticket["checked_in_at"] for ticket in purchase.tickets()["tickets"]]
    assert used == [admission["checked_in_at"], None]
    [trip] = [t for t in ok(conductor.get("operator/boarding")) if t["trip_id"] == show["trip_id"]]
    assert (trip["checked_in"], trip["booked"]) == (1, 2)

    # A gate that lost the reply retries with its key.
    gate = shop.gate.keyed()
    assert ok(gate.post("check-ins", code=second)) == ok(gate.post("check-ins", code=second))
    refused(shop.gate.keyed().post("check-ins", code=second), 409, "TICKET_USED")


def test_a_used_ticket_is_not_refunded_and_a_refunded_one_is_not_admitted(shop):
    conductor = shop.shared_org.staff("conductor")
    purchase = Purchase(shop, boarding(shop), "1A")
    [code] = purchase.codes()
    admission = ok(conductor.post("operator/check-ins", code=code))
    ticket = admission["ticket"]["id"]
    refused(purchase.user.post(f"{purchase.path}/cancel"), 409, "TICKET_USED")
    invalid(conductor.delete(f"operator/check-ins/{ticket}"))
    ok(conductor.delete(f"operator/check-ins/{ticket}?checked_in_at={admission['checked_in_at']}"))
    audited = shop.db.query("SELECT * FROM audit_entries WHERE subject = ?", ticket)
    assert [(row["action"], row["user_id"]) for row in audited] == [("check_in.undo", conductor.id)]
    purchase.refund()
    refused(conductor.post("operator/check-ins", code=code), 410, "TICKET_CANCELLED")


def test_of_a_concurrent_check_in_and_refund_one_wins(shop):
    show, user, gate = boarding(shop), shop.user(), shop.gate.at(shop.other_edge)
    for row in range(1, 5):
        purchase = Purchase(shop, show, f"{row}A", user=user)
        [code] = purchase.codes()
        replies = concurrently(
            lambda code=code: gate.post("check-ins", code=code),
            lambda path=purchase.path: user.post(f"{path}/cancel"),
        )
        assert [reply.status_code for reply in replies] in ([200, 409], [410, 200])


def test_a_refused_scan_does_not_use_the_ticket_up(shop):
    purchase = Purchase(shop, boarding(shop), "1A")
    [code] = purchase.codes()
    for wrong in (
        "",
        "hello",
        code[:-4],
        with_seat(code, "9A"),
        purchase.user.session["access_token"],
    ):
        refused(shop.gate.post("check-ins", code=wrong), 422, "INVALID_TICKET")
    details = refused(shop.gate.post("check-ins", code=code, trip_id="other"), 409, "WRONG_TRIP")
    assert details["ticket"]["trip_id"] == purchase.show["trip_id"]
    assert not refused(
        shop.org().owner.post("operator/check-ins", code=code), 404, "FOREIGN_TICKET"
    )
    ok(shop.gate.post("check-ins", code=f" {code}\r\n", trip_id=purchase.show["trip_id"]))


def test_offline_needs_only_the_public_keys(sqlite_shop, tmp_path):
    shop = sqlite_shop
    purchase = Purchase(shop, boarding(shop), "1A", "1B", "2A", "2B")
    first, second, third, fourth = purchase.codes()
    keys = save_keys(shop, tmp_path)
    assert check_in(*keys, first, "--trip", "other", status=4) == ["WRONG_TRIP"]
    assert check_in(*keys, first, "--trip", purchase.show["trip_id"], status=0) == [None]
    scans = f"QR-Code:{second}\r\n\n{with_seat(third, '9A')}\n{second}\n{third}"
    assert check_in(*keys, stdin=scans, status=4) == [None, "INVALID_TICKET", "TICKET_USED", None]
    assert seatgrid("check-in", *keys, fourth).stdout.startswith("admitted | Central to Coast | ")
    assert "no code" in seatgrid("check-in", *keys, stdin="\n", status=2).stderr
    wrong = "--keys", __file__, *keys[2:]
    assert "ticket-keys.json" in seatgrid("check-in", *wrong, first, status=2).stderr


def test_an_offline_gate_remembers_its_scans_without_an_option(sqlite_shop, tmp_path):
    shop, home = sqlite_shop, {"HOME": str(tmp_path), "XDG_STATE_HOME": ""}
    [code] = Purchase(shop, boarding(shop), "1A").codes()
    keys = save_keys(shop, tmp_path)[:2]

    def scan():
        return check_in(*keys, code, env=home, status=None)

    assert sorted(concurrently(scan, scan, scan), key=str) == [["TICKET_USED"]] * 2 + [[None]]
    save_keys(shop, tmp_path)
    assert scan() == ["TICKET_USED"]
    assert "cannot use" in seatgrid("check-in", *keys, "--scans", keys[1], code, status=2).stderr


def test_an_offline_gate_refuses_a_file_that_may_lack_void_codes(sqlite_shop, tmp_path):
    shop = sqlite_shop
    [code] = Purchase(shop, boarding(shop), "1A").codes()
    keys = save_keys(shop, tmp_path)
    fetched = shop.public.get("/.well-known/ticket-keys.json").json()
    for content in ({"keys": fetched["keys"]}, fetched | {"fetched_at": from_now(hours=-25)}):
        keys[1].write_text(json.dumps(content))
        assert "fetch it again" in seatgrid("check-in", *keys, code, status=2).stderr
    assert check_in(*keys, "--max-age", "48h", code, status=0) == [None]


def test_the_command_refuses_another_date_and_names_it(sqlite_shop, tmp_path):
    shop = sqlite_shop
    [code] = Purchase(shop, org_show(shop, stops=stops(216, 217, 218)), "1A").codes()
    gate = {"SEATGRID_API_KEY": shop.api_key("check_in")}
    for flags in (save_keys(shop, tmp_path), ("--url", shop.edge.url)):
        refusal = seatgrid("check-in", *flags, code, env=gate, status=4).stdout
        assert re.match(r"refused: the ticket is for \w{3} \d+ \w{3} \d{4}, ", refusal)
        assert check_in(*flags, "--any-time", code, env=gate, status=0) == [None]


def test_the_file_of_a_gate_has_void_replaced_and_used_codes(shop, tmp_path):
    purchase = Purchase(shop, boarding(shop), "1A", "1B", "2A", "2B")
    codes = purchase.codes()
    ok(purchase.user.post(f"{purchase.path}/returns", tickets=[f"{purchase.id}.1"]))
    reissue = f"operator/orders/{purchase.id}/reissue"
    ok(shop.shared_org.owner.post(reissue, ticket_id=f"{purchase.id}.2"))
    ok(shop.gate.post("check-ins", code=codes[2]))
    keys = save_keys(shop, tmp_path)
    keys[1].write_text(shop.gate.get("check-ins/keys").text)
    expected = ["TICKET_CANCELLED", "CODE_REPLACED", "TICKET_USED", None, None]
    assert check_in(*keys, *codes, purchase.codes()[0], status=4) == expected


def test_a_ticket_expires_after_its_arrival(sqlite_shop, tmp_path):
    shop = sqlite_shop
    purchase = Purchase(shop, boarding(shop), "1A")
    ok(shop.inventory(purchase.show).post("update", stops=stops(-3, -2, -1)))
    [ticket] = until(
        lambda: purchase.tickets()["tickets"], lambda t: t[0]["expires_at"] < from_now()
    )
    refused(shop.gate.post("check-ins", code=ticket["code"]), 410, "TICKET_EXPIRED")
    keys = save_keys(shop, tmp_path)
    assert check_in(*keys, ticket["code"], status=4) == ["TICKET_EXPIRED"]


def test_the_command_online(sqlite_shop):
    shop, show = sqlite_shop, boarding(sqlite_shop)
    first, second = Purchase(shop, show, "1A", "1B").codes()
    refunded = Purchase(shop, show, "2A")
    [void] = refunded.codes()
    refunded.refund()
    gate = {"SEATGRID_URL": shop.edge.url, "SEATGRID_API_KEY": shop.api_key("check_in")}
    assert check_in(first, env=gate, status=0) == [None]
    assert check_in(first, void, env=gate, status=4) == ["TICKET_USED", "TICKET_CANCELLED"]

    # No other failure looks like a verdict.
    assert check_in(second, env=gate | {"SEATGRID_API_KEY": "wrong"}, status=2) == []
    assert check_in(second, "--url", f"{shop.edge.url}/other", env=gate, status=2) == []
    assert check_in(second, "--url", f"http://127.0.0.1:{free_port()}", env=gate, status=5) == []

    staff = "--url", shop.edge.url, "--email", shop.shared_org.staff("conductor").email
    done = seatgrid("check-in", *staff, second, env={"SEATGRID_PASSWORD": PASSWORD})
    assert done.stdout.startswith("admitted | Test Buyer | ")


def test_rotation_keeps_old_codes_unless_it_revokes_them(new_shop, tmp_path):
    shop = new_shop(**SANDBOX)
    purchase = Purchase(shop, boarding(shop), "1A", "1B")
    old, old_keys = purchase.codes(), save_keys(shop, tmp_path)
    shop.mail.wait(purchase.user.email)
    ok(shop.admin.post("admin/ticket-keys/rotate"))
    assert check_in(*old_keys, purchase.codes()[0], status=4) == ["INVALID_TICKET"]
    ok(shop.gate.post("check-ins", code=old[0]))
    ok(shop.admin.post("admin/ticket-keys/rotate", revoke_previous=True))
    refused(shop.gate.post("check-ins", code=old[1]), 422, "INVALID_TICKET")
    assert "/pdf?token=" in body_of(shop.mail.wait(purchase.user.email, 2))
    ok(shop.gate.post("check-ins", code=purchase.codes()[1]))
