"""The cost of TLS with authorisation, and the isolation of tenants."""

import statistics
from pathlib import Path
from typing import Any

from nodes import Nodes, cluster

TRIPS = 1000
# Per node. Well below capacity, or the admitted load alone would saturate a small machine.
LIMIT = 500


def summary(ratios: list[float]) -> str:
    return f"{statistics.median(ratios):.2f} [{min(ratios):.2f}-{max(ratios):.2f}]"


def tenant(nodes: Nodes, name: str, prefix: str, limits: str = "") -> str:
    """Creates a tenant and returns the option that makes a command act as it."""
    nodes.run(f"tenant create {name} --prefix {prefix} {limits}")
    token = nodes.run(f"token create {name} --tenant {name} --role booking")["token"]
    (nodes.root / f"{name}.token").write_text(token)
    return f"--auth-token-file {name}.token"


def tls_cost(binary: Path, turns: int = 5, seconds: int = 10) -> None:
    """Throughput of a tenant's token over TLS relative to plaintext, in alternating order."""
    ratios = []
    for turn in range(turns):
        rates = {}
        for secure in sorted([False, True], reverse=turn % 2 == 1):
            with cluster(binary, secure=secure) as nodes:
                nodes.open_trips(range(TRIPS))
                # Limits that are checked and never reached.
                limits = "--rate 100M --max-idempotency-records 1000M"
                caller = tenant(nodes, "all", "t", limits) if secure else ""
                rates[secure] = nodes.run(f"load --duration {seconds}s {caller}")["throughput"]
        print(f"plaintext {rates[False]:,.0f}/s, secure {rates[True]:,.0f}/s")
        ratios.append(rates[True] / rates[False])
    print(f"secure/plaintext throughput: {summary(ratios)}; target at least 0.85")


def hold_p99(report: dict[str, Any]) -> float:
    assert not any(report[key] for key in ("failed", "abandoned", "overloaded")), report
    return float(next(row["p99_us"] for row in report["commands"] if row["command"] == "hold"))


def noisy_tenant(binary: Path, turns: int = 5, seconds: int = 10, limit: int = LIMIT) -> None:
    """A quiet tenant's p99 latency while another offers ten times its limit, relative to alone.

    The noisy client's SDK rejects part of its load itself; the output says how much the nodes do.
    """
    with cluster(binary, secure=True) as nodes:
        nodes.open_trips(range(200))
        quiet = tenant(nodes, "quiet", "t00000", f"--rate {limit}")
        noisy = tenant(nodes, "noisy", "t00001", f"--rate {limit}")
        load = f"load --mode open --workers 1 --rate {limit // 2} --duration {seconds}s {quiet}"
        # The limit counts once for each of the three nodes.
        flood = f"load --mode open --workers 1 --rate {30 * limit} --patience 0s {noisy}"
        ratios = []
        for _ in range(turns):
            alone = hold_p99(nodes.run(load))
            before = throttled(nodes)
            other = nodes.spawn(f"{flood} --warmup 0s --duration {seconds + 3}s", "noisy")
            beside = hold_p99(nodes.run(load))
            other.wait()
            refused = (throttled(nodes) - before) / (seconds + 3)
            assert refused > 0, "the noisy tenant was not throttled"
            print(f"p99 alone {alone:.0f} us, beside {beside:.0f} us; {refused:,.0f}/s throttled")
            ratios.append(beside / alone)
        print(f"p99 beside/alone: {summary(ratios)}; target at most 3")


def throttled(nodes: Nodes) -> float:
    return sum(sum(nodes.metric("tenant_throttled_total", node)) for node in nodes.running)
