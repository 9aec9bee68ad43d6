"""Peers on loopback that hang or refuse."""

import asyncio
import ipaddress
import select
import socket
import socketserver
import ssl
import threading
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, Session
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from harness.processes import free_port
from harness.shop import Shop
from harness.waiting import DEADLINE_S


def calls(shop: Shop, service: str, result: str) -> float:
    return shop.edge.metric("outside_calls_total", service=service, result=result)


def http_answer(status: int, body: str, missing_bytes: int = 0) -> bytes:
    length = len(body) + missing_bytes
    head = f"HTTP/1.1 {status} X\r\nConnection: close\r\nContent-Length: {length}"
    return f"{head}\r\n\r\n{body}".encode()


class _Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"http://{self.address}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Canned(_Server):
    """Sends `answer` after a connection's first bytes, and then stays silent."""

    answer = b""

    def finish_request(self, client: socket.socket, _address: object) -> None:
        with suppress(OSError):
            client.recv(65536)
            client.sendall(self.answer)
            while client.recv(65536):
                pass


class Link(_Server):
    """A relay. A connection that sends while it is `silent` stays open but never works again."""

    def __init__(self, port: int) -> None:
        self.port, self.silent, self.silenced = port, False, 0
        super().__init__()

    def finish_request(self, client: socket.socket, _address: object) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as server:
            while True:
                source = select.select([client, server], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if self.silent:
                    break
                (server if source is client else client).sendall(data)
            self.silenced += 1
            while client.recv(65536):
                pass


class MailServer:
    """Records logins and mail, refuses the recipients in `refusals`, and can hang after a message.

    With `tls` it offers STARTTLS, or with `is_implicit` speaks only TLS.
    """

    def __init__(
        self, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None, is_implicit: bool = False
    ) -> None:
        self.refusals: dict[str, str] = {}
        self.recipients: list[str] = []
        self.received: list[str] = []
        self.hangs = False
        self._server = Controller(
            self,
            host,
            free_port(),
            ready_timeout=DEADLINE_S,
            server_hostname="localhost",
            tls_context=None if is_implicit else tls,
            ssl_context=tls if is_implicit else None,
            auth_require_tls=False,
            authenticator=self._log_in,
        )
        self._server.start()
        self.address = f"{host}:{self._server.port}"

    def close(self) -> None:
        self._server.stop()

    def _record(self, server: SMTP, what: str) -> None:
        is_encrypted = server.transport.get_extra_info("ssl_object")
        self.received.append(f"{'encrypted' if is_encrypted else 'clear'} {what}")

    def _log_in(self, server: SMTP, *_: object) -> AuthResult:
        self._record(server, "login")
        return AuthResult(success=True)

    async def handle_RCPT(  # noqa: N802 (aiosmtpd's hook)
        self, _server: SMTP, _session: Session, envelope: Envelope, address: str, _options: object
    ) -> str:
        envelope.rcpt_tos.append(address)
        return self.refusals.get(address, "250 OK")

    async def handle_DATA(self, server: SMTP, _session: Session, envelope: Envelope) -> str:  # noqa: N802
        if self.hangs:
            await asyncio.Event().wait()
        self._record(server, "mail")
        self.recipients += envelope.rcpt_tos
        return "250 OK"


def self_signed(host: str, file: Path) -> ssl.SSLContext:
    """A server context. Its certificate and key are written to `file`."""
    key, now, day = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC), timedelta(days=1)
    name = x509.Name.from_rfc4514_string("CN=mail")
    hosts = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(host))])
    builder = x509.CertificateBuilder().issuer_name(name).subject_name(name).serial_number(1)
    builder = builder.public_key(key.public_key()).add_extension(hosts, critical=False)
    builder = builder.not_valid_before(now - day).not_valid_after(now + day)
    secret = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    file.write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM) + secret)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    return context
