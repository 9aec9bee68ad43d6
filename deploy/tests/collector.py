"""An OpenTelemetry collector (Rotel) that receives OTLP/gRPC, and the spans that it exports."""

import gzip
import socket
import threading
from contextlib import ExitStack
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files
from pathlib import Path

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from harness import until
from testkit.processes import background

PORT = 4317


@dataclass(frozen=True)
class Span:
    trace: str
    id: str
    parent: str
    name: str
    service: str
    instance: str
    attributes: dict[str, str]


def decode(body: bytes) -> list[Span]:
    spans = []
    for batch in ExportTraceServiceRequest.FromString(body).resource_spans:
        resource = {pair.key: pair.value.string_value for pair in batch.resource.attributes}
        origin = resource["service.name"], resource["service.instance.id"]
        for span in (span for scope in batch.scope_spans for span in scope.spans):
            ids = span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex()
            values = {
                a.key: a.value.string_value or str(a.value.int_value) for a in span.attributes
            }
            spans.append(Span(*ids, span.name, *origin, values))
    return spans


class Collector:
    def __init__(self, stack: ExitStack, directory: Path, host: str = "127.0.0.1") -> None:
        self.url = f"http://{host}:{PORT}"
        spans: list[Span] = []
        self.spans = spans

        class Backend(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                is_compressed = self.headers["Content-Encoding"] == "gzip"
                spans.extend(decode(gzip.decompress(body) if is_compressed else body))
                self.send_response(200)
                self.send_header("Content-Type", "application/x-protobuf")
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        backend = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Backend))
        threading.Thread(target=backend.serve_forever, daemon=True).start()
        stack.callback(backend.shutdown)
        command = [
            *(files("rotel") / "rotel-agent", "start", f"--otlp-grpc-endpoint={host}:{PORT}"),
            "--otlp-http-endpoint=127.0.0.1:4318",
            f"--otlp-exporter-endpoint=http://127.0.0.1:{backend.server_port}",
            "--otlp-exporter-protocol=http",
        ]
        stack.enter_context(background(directory / "collector.log", *command))
        until(lambda: socket.create_connection((host, PORT)).close())

    def paths(self, trace: str) -> set[str]:
        """Each span of a trace as the names from its root down to it, joined by " > "."""
        by_id = {span.id: span for span in list(self.spans) if span.trace == trace}

        def path(span: Span) -> str:
            parent = by_id.get(span.parent)
            return f"{path(parent)} > {span.name}" if parent else span.name

        return {path(span) for span in by_id.values()}
