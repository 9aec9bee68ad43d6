"""Runs `seatgrid rush` with two binaries in turn. Further options go to both."""

import argparse
import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

Report = dict[str, Any]

FIGURES: dict[str, Callable[[Report], float]] = {
    "paid orders per second": lambda it: it["bought"] / it["sold_out_s"],
    "edge CPU ms per paid order": lambda it: 1000 * it["cpu_s"]["edges"] / it["bought"],
    "node CPU ms per paid order": lambda it: 1000 * it["cpu_s"]["nodes"] / it["bought"],
    "seconds until all had joined": lambda it: it["all_arrived_s"],
}


def rush(binary: Path, options: list[str]) -> Report:
    command = [str(binary.resolve()), "rush", "-ojson", *options]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout)
    if done.returncode != 0:
        raise SystemExit(f"error: the rush with {binary} was not clean")
    report: Report = json.loads(done.stdout)
    if report["sold_out_s"] is None:
        raise SystemExit("error: the show did not sell out; add buyers")
    return report


def main() -> None:
    parser = argparse.ArgumentParser("edge/bench/run rush", description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    args, options = parser.parse_known_args()
    reports = rush(args.old, options), rush(args.new, options)
    print(f"{'':30}{'old':>8}{'new':>8}{'ratio':>8}")
    for name, figure in FIGURES.items():
        old, new = map(figure, reports)
        print(f"{name:30}{old:>8.1f}{new:>8.1f}{new / old:>8.2f}")


if __name__ == "__main__":
    main()
