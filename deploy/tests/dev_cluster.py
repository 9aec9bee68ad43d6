"""`seatgrid dev`, exporting its traces."""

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
        }
        command = [SEATGRID, "dev", "-ojson", "--dir", self.data, "--reserve-mib=0"]
        stack.enter_context(background(log, *command, env=env))
        started = banner(log)
        self.nodes, self.shop = started["nodes"], started["shop"]["url"]

    def cli(self, *words: str) -> str:
        return run(SEATGRID, "--timeout=30s", *words)

    def buyer(self) -> Buyer:
        return Buyer(self.shop)
