"""Finds the names that a released SDK exports and the new one does not."""

import ast
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from compat.releases import ROOT
from compat.sdk_builds import PYTHON, TYPESCRIPT, Tree


def removed_exports(old: Tree, new: Tree) -> Iterator[str]:
    """Compares the source of `old` with the built packages of `new`."""
    for module in "seatgrid", "seatgrid.commands":
        source = old.root / PYTHON / "src" / module.replace(".", "/") / "__init__.py"
        for name in sorted(declared_exports(source) - python_exports(new, module)):
            yield f"Python: {module}.{name} removed"
    compiler = new.root / TYPESCRIPT / "node_modules/typescript"
    before = typescript_exports(compiler, old.root / TYPESCRIPT / "src/index.ts")
    after = typescript_exports(compiler, new.root / TYPESCRIPT / "dist/index.d.ts")
    yield from (f"TypeScript: {name} removed" for name in sorted(before - after))


def declared_exports(source: Path) -> set[str]:
    for statement in ast.parse(source.read_text()).body:
        match statement:
            case ast.Assign(targets=[ast.Name(id="__all__")], value=names):
                return set(ast.literal_eval(names))
    raise ValueError(f"{source} has no __all__")


@cache
def python_exports(tree: Tree, module: str) -> set[str]:
    command = [sys.executable, "-c", f"from {module} import *; print(*dir())"]
    return set(subprocess.check_output(command, env=tree.environment(), text=True).split())


@cache
def typescript_exports(compiler: Path, file: Path) -> set[str]:
    script = ROOT / "compat/exports.cjs"
    return set(subprocess.check_output(["node", script, compiler, file], text=True).split())
