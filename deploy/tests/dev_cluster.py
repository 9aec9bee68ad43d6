"""`seatgrid dev --secure`, exporting its traces."""

import ssl
from contextlib import ExitStack
from pathlib import Path

from harness import SEATGRID, Buyer, background, banner, run


class DevCluster:
    def __init__(self, stack: ExitStack, directory: Path, collector: str) -> None:
        log, self.data = directory / "dev.log", directory / "data"
        env = {
            "OTEL_EXPORTER_OTLP_ENDPOINT": collector,
            "OTEL_BSP_SCHEDULE_DELAY": "100",
            "RUST_LOG": "warn,seatgrid_edge=debug",
            # Gives the sink metrics a series. No server listens at this address.
            "SEATGRID_EDGE__SINKS__BUS__NATS__SERVERS": "nats://127.0.0.1:1",
        }
        command = [SEATGRID, "dev", "--secure", "-ojson", "--dir", self.data, "--reserve-mib=0"]
        stack.enter_context(background(log, *command, env=env))
        started = banner(log)
        self.nodes, self.shop = started["nodes"], started["shop"]["url"]
        self.certs = self.data / "certs"

    def cli(self, *words: str) -> str:
        tls = f"--tls-ca={self.certs}/ca.crt", f"--tls-cert={self.certs}/admin.crt"
        endpoint = f"--endpoints={self.nodes[0]['endpoint']}"
        return run(SEATGRID, "--timeout=30s", endpoint, *tls, *words)

    def buyer(self) -> Buyer:
        return Buyer(self.shop, ssl.create_default_context(cafile=self.certs / "ca.crt"))
