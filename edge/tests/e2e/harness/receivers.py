"""Local peers of the edge: SMTP, a Twilio-style API, a webhook receiver and an OIDC issuer."""

import base64
import email
import email.policy
import json
import secrets
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

import jwt
from aiosmtpd.controller import Controller
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness.client import unique
from harness.processes import free_port
from harness.waiting import DEADLINE_S, until


def body_of(message, subtype="plain"):
    return message.get_body((subtype,)).get_content()


class Mailbox:
    def __init__(self):
        self.received = []
        self.failing = False
        self._server = Controller(
            self, "127.0.0.1", free_port(), ready_timeout=DEADLINE_S, server_hostname="localhost"
        )
        self._server.start()
        self.url = f"smtp://127.0.0.1:{self._server.port}"

    def close(self):
        self._server.stop()

    async def handle_DATA(self, _server, _session, envelope):  # noqa: N802 (aiosmtpd's hook)
        if self.failing:
            return "451 Try again later"
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        self.received.append((envelope.rcpt_tos, message))
        return "250 OK"

    def to(self, address):
        return [message for recipients, message in self.received if recipients == [address]]

    def wait(self, address, count=1):
        """Waits for the address's `count`th message."""
        return until(lambda: self.to(address)[count - 1 :])[0]


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        status, document = self.server.respond(self)
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        for name, value in self.server.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()


class _JsonServer(ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.headers = {}
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class SmsGateway(_JsonServer):
    def __init__(self):
        super().__init__()
        self.received = []
        self.failing = False

    def respond(self, request):
        form = dict(parse_qsl(request.rfile.read(int(request.headers["Content-Length"])).decode()))
        if self.failing:
            return 503, {"code": 20503, "message": "Service unavailable"}
        self.received.append(
            form | {"path": request.path, "authorization": request.headers["Authorization"]}
        )
        return 201, {"sid": unique("SM"), "status": "queued"}

    def to(self, phone):
        return [message for message in self.received if message["To"] == phone]


def webhook_secret():
    return f"whsec_{base64.b64encode(secrets.token_bytes(32)).decode()}"


class WebhookReceiver(_JsonServer):
    def __init__(self):
        super().__init__()
        self.requests, self.accepted = [], []
        self.status = lambda _change: 200
        self.settings = {"url": f"{self.url}/hook", "secrets": [webhook_secret(), webhook_secret()]}

    def respond(self, request):
        body = request.rfile.read(int(request.headers["Content-Length"])).decode()
        status = self.status(json.loads(body)["data"])
        if status == 200:
            self.accepted.append(body)
        self.requests.append((body, dict(request.headers)))
        return status, {}


class RiskService(_JsonServer):
    def __init__(self):
        super().__init__()
        self.requests, self.answer = [], (200, {"decision": "allow"})
        self.may_answer = threading.Event()
        self.may_answer.set()
        self.settings = {"hook_url": f"{self.url}/risk", "hook_secret": webhook_secret()}
        self.settings["hook_timeout_ms"] = DEADLINE_S * 1000

    def respond(self, request):
        body = request.rfile.read(int(request.headers["Content-Length"])).decode()
        self.requests.append((body, dict(request.headers)))
        self.may_answer.wait(DEADLINE_S)
        return self.answer

    def handle_error(self, _request, _address):
        """The edge closes the connection after its timeout, and when an answer is too large."""


class Issuer(_JsonServer):
    def __init__(self):
        super().__init__()
        self.keys = {
            "RS256": rsa.generate_private_key(65537, 2048),
            "ES256": ec.generate_private_key(ec.SECP256R1()),
        }
        self.published = list(self.keys)
        self.settings = {"issuer": self.url, "audience": "shop", "jwks_url": f"{self.url}/jwks"}

    def respond(self, _request):
        keys = [
            jwt.get_algorithm_by_name(name).to_jwk(self.keys[name].public_key(), as_dict=True)
            | {"kid": name, "alg": name, "use": "sig"}
            for name in self.published
        ]
        return 200, {"keys": keys}

    def token(self, algorithm="RS256", headers=None, **claims):
        """A claim set to `None` is left out."""
        expiry = int(time.time()) + 600
        claims = {"iss": self.url, "aud": "shop", "sub": unique("sub"), "exp": expiry} | claims
        claims = {name: value for name, value in claims.items() if value is not None}
        headers = {"kid": algorithm} if headers is None else headers
        return jwt.encode(claims, self.keys[algorithm], algorithm, headers)
