"""What leaves the machine is encrypted, and visitors get neither metrics nor one shared limit.

The edge treats 127.0.0.2 like another machine. The servers there are those of these tests.
"""

import os
import shutil
import socket
import tempfile
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import psycopg
import pytest

from harness.brokers import Nats
from harness.client import cause, ok, unauthorized
from harness.faulty_peers import MailServer, calls, self_signed
from harness.order import await_idle
from harness.processes import seatgrid
from harness.receivers import body_of
from harness.shop import Shop
from harness.waiting import DEADLINE_S, until
from testkit.postgres import NOBODY, postgres_server

NewShop = Callable[..., Shop]
REMOTE = "127.0.0.2"
LISTED = {"SEATGRID_EDGE__INSECURE_HOSTS": REMOTE}
TLS_HANDSHAKE = b"\x16\x03"


@pytest.fixture
def listener() -> Iterator[socket.socket]:
    with socket.create_server((REMOTE, 0)) as server:
        server.settimeout(DEADLINE_S)
        yield server


def address_of(listener: socket.socket) -> str:
    return "{}:{}".format(*listener.getsockname())


def assert_unused(listener: socket.socket) -> None:
    listener.setblocking(False)
    with pytest.raises(BlockingIOError):
        listener.accept()


def refusal(shop: Shop, **env: str) -> str:
    return shop.run("edge", "--listen=127.0.0.1:0", env=env, status=2).stderr


@pytest.mark.parametrize(
    ("host", "certificate", "url", "env", "received"),
    [
        (REMOTE, "trusted", "smtp://{}", {}, ["encrypted mail"]),
        (REMOTE, "trusted", "smtp://shop:p%40ss@{}", {}, ["encrypted login", "encrypted mail"]),
        (REMOTE, "trusted", "smtps://shop:p%40ss@{}", {}, ["encrypted login", "encrypted mail"]),
        (REMOTE, "untrusted", "smtp://shop:p%40ss@{}", {}, []),
        (REMOTE, "of another host", "smtp://{}", {}, []),
        (REMOTE, None, "smtp://{}", {}, []),
        (REMOTE, None, "smtp://shop:p%40ss@{}", {}, []),
        (REMOTE, None, "smtp://shop:p%40ss@{}?tls=none", {}, ["clear login", "clear mail"]),
        (REMOTE, None, "smtp://{}", LISTED, ["clear mail"]),
        ("127.0.0.1", "trusted", "smtp://a:b@{}", {}, ["encrypted login", "encrypted mail"]),
        ("127.0.0.1", None, "smtp://a:b@{}", {}, ["clear login", "clear mail"]),
    ],
)
def test_mail_leaves_the_machine_only_with_verified_tls(
    sqlite_shop: Shop,
    tmp_path: Path,
    host: str,
    certificate: str | None,
    url: str,
    env: dict[str, str],
    received: list[str],
) -> None:
    shop, roots = sqlite_shop, tmp_path / "trusted"
    context = self_signed("127.0.0.3" if certificate == "of another host" else host, roots)
    if certificate == "untrusted":
        context = self_signed(host, tmp_path / "untrusted")
    tls = context if certificate else None
    with closing(MailServer(host, tls, is_implicit=url.startswith("smtps"))) as server:
        shop.edge.restart(
            SEATGRID_EDGE__EMAIL__SMTP_URL=url.format(server.address),
            SEATGRID_EDGE__NOTIFICATIONS__MAX_RETRIES="0",
            SSL_CERT_FILE=str(roots),
            **env,
        )
        shop.user(send_verification=True)
        await_idle(shop)
        assert server.received == received
    assert calls(shop, "email", "ok" if received else "misconfigured") == 1
    if not received:
        assert "edge.email.smtp_url" in ok(shop.admin.get("admin/deliveries"))[0]["error"]


@pytest.mark.parametrize(
    ("variables", "setting"),
    [
        ({"SEATGRID_EDGE__ENDPOINTS": "http://{}"}, "edge.cluster.ca_file"),
        ({"SEATGRID_ENDPOINTS": "{}"}, "edge.cluster.ca_file"),
        ({"SEATGRID_EDGE__STRIPE__API_URL": "http://{}"}, "STRIPE__API_URL"),
        ({"SEATGRID_EDGE__EMAIL__SMTP_URL": "smtp://{}?tls=opportunistic"}, "edge.email.smtp_url"),
        ({"OTEL_EXPORTER_OTLP_ENDPOINT": "http://{}"}, "tracing.endpoint"),
        (
            {
                "SEATGRID_EDGE__TICKETS__STORAGE": "s3://tickets",
                "AWS_ENDPOINT_URL": "http://{}",
                "AWS_ACCESS_KEY_ID": "test",
                "AWS_SECRET_ACCESS_KEY": "test",
            },
            "edge.tickets.storage",
        ),
    ],
)
def test_plaintext_to_another_machine_is_refused_at_the_start(
    sqlite_shop: Shop, listener: socket.socket, variables: dict[str, str], setting: str
) -> None:
    env = {name: value.format(address_of(listener)) for name, value in variables.items()}
    error = refusal(sqlite_shop, **env)
    assert setting in error
    assert "edge.insecure_hosts" in error
    assert_unused(listener)


def test_plaintext_does_not_leave_through_a_proxy(
    sqlite_shop: Shop, listener: socket.socket
) -> None:
    shop, proxy = sqlite_shop, f"http://{address_of(listener)}"
    shop.edge.restart(HTTP_PROXY=proxy, ALL_PROXY=proxy)
    ok(shop.user(phone="+15005550100").post("auth/me/verification", channel="sms"), 202)
    await_idle(shop)
    assert shop.sms.to("+15005550100")
    assert_unused(listener)

    # With a tunnel, the proxy sees only the name of the host.
    api = f"https://{address_of(listener)}"
    shop.edge.restart(
        HTTPS_PROXY=proxy,
        SEATGRID_EDGE__SMS__API_URL=api,
        SEATGRID_EDGE__NOTIFICATIONS__MAX_RETRIES="0",
    )
    ok(shop.user(phone="+15005550101").post("auth/me/verification", channel="sms"), 202)
    listener.settimeout(DEADLINE_S)
    with listener.accept()[0] as connection:
        assert connection.recv(7, socket.MSG_WAITALL) == b"CONNECT"
    await_idle(shop)


def test_postgres_on_another_machine_is_verified(tmp_path: Path) -> None:
    with postgres_server(REMOTE) as port, tempfile.TemporaryDirectory() as readable:
        url = f"postgres://postgres@{REMOTE}:{port}/postgres"

        def connect(query: str = "", **env: str) -> str:
            env["SEATGRID_EDGE__DATABASE_URL"] = url + query
            done = seatgrid("saga", "list", env=env, cwd=tmp_path, status=None)
            return done.stderr if done.returncode else "connected"

        error = connect()
        assert all(text in error for text in ("edge.database_url", "TLS", "edge.insecure_hosts"))
        assert connect(**LISTED) == connect("?sslmode=disable") == "connected"

        certificate = Path(readable) / "server.pem"
        self_signed(REMOTE, certificate)
        certificate.chmod(0o600)
        if os.geteuid() == 0:
            for path in (readable, certificate):
                shutil.chown(path, NOBODY)
        with psycopg.connect(url, autocommit=True) as admin:
            for setting in ("ssl_cert_file", "ssl_key_file"):
                admin.execute(f"ALTER SYSTEM SET {setting} = '{certificate}'")
            admin.execute("ALTER SYSTEM SET ssl = on")
            admin.execute("SELECT pg_reload_conf()")
        until(lambda: connect(f"?sslrootcert={certificate}"), lambda it: it == "connected")
        for query in ("", "?sslmode=require"):
            assert "invalid peer certificate" in connect(query)


def test_brokers_on_another_machine_get_only_tls(
    new_shop: NewShop, listener: socket.socket, tmp_path: Path
) -> None:
    certificate = tmp_path / "nats.pem"
    self_signed(REMOTE, certificate)

    def await_nats_error(text: str) -> None:
        def error() -> str:
            [sink] = [it for it in ok(shop.admin.get("admin/sinks")) if it["name"] == "bus"]
            return sink["error"] or ""

        until(error, lambda it: text in it)

    with closing(Nats(tmp_path, REMOTE)) as nats:
        nats.start()
        kafka = {"servers": [address_of(listener)]}
        sinks = {"bus": {"nats": nats.settings, "retry_delay_ms": 10}, "log": {"kafka": kafka}}
        shop = new_shop(sinks=sinks)
        shop.trip()
        with listener.accept()[0] as connection:
            assert connection.recv(2, socket.MSG_WAITALL) == TLS_HANDSHAKE
        await_nats_error("TLS")

        nats.stop()
        nats.start("--tls", "--tlscert", certificate, "--tlskey", certificate)
        await_nats_error("certificate")
        assert shop.edge.stop() == 0
        shop.edge.start(SSL_CERT_FILE=str(certificate))
        # The server says this only to a client that has logged in.
        await_nats_error("no stream")


def test_a_visitor_cannot_read_the_metrics(sqlite_shop: Shop) -> None:
    shop = sqlite_shop
    shop.edge.restart()
    unauthorized(shop.public.get("/metrics"))
    assert "active_reservations" in shop.edge.scrape().text

    lines = shop.edge.config.read_text().splitlines()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(shop.edge, "config", shop.directory / "no-token.toml")
        shop.edge.config.write_text("\n".join(it for it in lines if "metrics_token" not in it))
        shop.edge.restart()
    for response in (shop.public.get("/metrics"), shop.edge.scrape()):
        assert "edge.http.metrics_token" in cause(response, 401, "UNAUTHORIZED")


def test_buyers_behind_a_proxy_on_this_machine_have_their_own_limits(new_shop: NewShop) -> None:
    shop = new_shop(rate_limits={"enabled": True, "browse": {"per_minute": 1, "burst": 1}})

    def browse(client: str) -> int:
        return shop.public.header("X-Forwarded-For", client).get("shows").status_code

    assert [browse(f"192.0.2.{n}") for n in (1, 1, 2)] == [200, 429, 200]


def test_a_shop_that_sends_mail_needs_its_public_url(sqlite_shop: Shop, tmp_path: Path) -> None:
    lines = sqlite_shop.edge.config.read_text().splitlines()
    config = tmp_path / "edge.toml"
    config.write_text("\n".join(line for line in lines if not line.startswith("public_url")))
    done = seatgrid("edge", "--config", config, "--listen=127.0.0.1:0", status=2)
    assert "edge.public_url: is not set" in done.stderr

    sqlite_shop.edge.restart(SEATGRID_EDGE__PUBLIC_URL="https://shop.example.com")
    user = sqlite_shop.user(send_verification=True)
    assert "https://shop.example.com/#/" in body_of(sqlite_shop.mail.wait(user.email))
