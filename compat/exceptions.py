"""Applies exceptions.toml to the findings of a check."""

import re
import sys
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from compat.releases import ROOT


@dataclass
class Rule:
    table: str
    pattern: str
    reason: str
    is_used: bool = False


class Report:
    """Fails on findings without an exception, and on exceptions in `tables` that match nothing.

    An exception that is marked as `slow` need not match if the check skips the slow tests.
    """

    def __init__(
        self,
        *tables: str,
        skips_slow: bool = False,
        source: Path = ROOT / "compat/exceptions.toml",
    ) -> None:
        listed = tomllib.loads(source.read_text())
        self._rules = [
            Rule(table, pattern, entry["reason"])
            for table in tables
            for entry in listed.get(table, [])
            if not (skips_slow and entry.get("slow"))
            for pattern in entry["patterns"]
        ]
        self._errors: list[str] = []

    def is_excepted(self, table: str, text: str) -> bool:
        for rule in self._rules:
            if rule.table == table and re.search(rule.pattern, text):
                rule.is_used = True
                return True
        return False

    def add(self, table: str, findings: Iterable[str]) -> None:
        found = list(findings)
        breaking = [each for each in found if not self.is_excepted(table, each)]
        self._errors += (f"{table}: {each}" for each in breaking)
        accepted = len(found) - len(breaking)
        print(f"{table}: {len(breaking)} breaking, {accepted} accepted as exceptions")

    def exit_on_errors(self) -> None:
        unused = [
            f"compat/exceptions.toml: the {rule.table} pattern '{rule.pattern}' matches nothing"
            for rule in self._rules
            if not rule.is_used
        ]
        if errors := self._errors + unused:
            sys.exit("\n".join(f"error: {each}" for each in errors))
