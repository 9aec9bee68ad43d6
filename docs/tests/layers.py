"""Checks that each Rust module uses only those listed before it in the architecture's code map.

This covers every crate and folder whose modules the code map lists. A crate's modules are listed
directly below it, or below a line `src/`. Files named `tests.rs` or `*_tests.rs` need no line.
"""

import re
import sys
from collections.abc import Iterator
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGE = "docs/design/architecture.md"
# These must stay in the code map, so that a change of its format cannot switch the check off.
REQUIRED = (
    "raft/src",
    "actors/src",
    "actors/src/seat_map",
    "actors/src/seat_map/commands",
    "node/src",
    "client-sdk/src",
    "cli/src",
    "chaos/src",
    "chaos/src/sim",
)
# Below these, the files of one folder must not form a cycle either.
WITHOUT_CYCLES = (
    "actors/src/seat_map/model",
    "actors/src/seat_map/hashes",
    "actors/src/seat_map/matching",
    "actors/src/seat_map/prepare",
    "actors/src/seat_map/commands",
    "cli/src",
    "chaos/src",
)
# The files that declare a folder's modules, and may use all of them.
PARENTS = ("lib", "main", "mod")

Outline = dict[str, "Outline"]
# The names that lead from a crate's root to a module or item.
ModulePath = tuple[str, ...]


def outline(code_map: str) -> Outline:
    """The first word of each line, nested by indentation."""
    levels: list[Outline] = [{}]
    for indent, name in re.findall(r"(?m)^( *)(\S+)", code_map):
        del levels[len(indent) // 2 + 1 :]
        levels.append(levels[-1].setdefault(name.removesuffix("/").removesuffix(".rs"), {}))
    return levels[0]


def modules_in(folder: Path) -> set[str]:
    files = {path.stem for path in folder.glob("*.rs")}
    folders = {path.parent.name for path in folder.glob("*/mod.rs")}
    return (files | folders) - set(PARENTS)


def ordered_folders(folder: Path, listed: Outline) -> Iterator[tuple[Path, list[str]]]:
    """Each source folder whose modules are listed, and their order."""
    if (folder / "Cargo.toml").exists() and "src" not in listed:
        # A crate's other folders, such as `python/`, can stand between its modules.
        modules = modules_in(folder / "src")
        inside = {
            name: below
            for name, below in listed.items()
            if name in modules or not (folder / name).exists()
        }
        if modules.intersection(inside):
            listed = {name: listed[name] for name in listed if name not in inside}
            listed["src"] = inside
    if listed and "src" in folder.relative_to(ROOT).parts:
        yield folder, [name for name in listed if name not in PARENTS]
    for name, below in listed.items():
        yield from ordered_folders(folder / name, below)


def without_comments(source: str) -> str:
    """Also drops string literals, which may contain the slashes that start a comment."""
    return re.sub(r"""'\\?"'|"(?:[^"\\]|\\[\s\S])*"|//.*""", "", source)


def expand(code: str) -> Iterator[ModulePath]:
    """The path with which the code begins, or each path in its `use` groups."""
    groups: list[ModulePath] = []
    path: ModulePath = ()
    expects_name = True
    for match in re.finditer(r"::|\w+|\S", code):
        token = match[0]
        if token == "::":
            expects_name = True
        elif token == "{" and expects_name:
            groups.append(path)
        elif expects_name and re.fullmatch(r"\w+|\*", token):
            path = (*path, token)
            expects_name = False
        elif not groups:
            break
        elif token in ",}":
            if len(path) > len(groups[-1]):
                yield path
            path = groups[-1]
            expects_name = token == ","
            if token == "}":
                groups.pop()
                if not groups:
                    return
                path = groups[-1]
    yield path


def used_paths(source: str, module: ModulePath) -> Iterator[ModulePath]:
    """What a module's file names through `crate::` or `super::`."""
    code = without_comments(source)
    for prefix in re.finditer(r"\bcrate::|\b(?:super::)+", code):
        # An inline module, such as `tests`, is one level deeper.
        is_inline = re.search(r"(?ms)^(?:pub\S* )?mod \w+ \{(?!.*^\})", code[: prefix.start()])
        levels_up = prefix[0].count("super") - bool(is_inline)
        base = () if prefix[0] == "crate::" else module[: len(module) - levels_up]
        for path in expand(code[prefix.end() :]):
            yield base + path


def module_path(path: Path) -> ModulePath:
    parts = path.relative_to(ROOT).with_suffix("").parts
    return tuple(part for part in parts[parts.index("src") + 1 :] if part != "mod")


def module_code(module: Path) -> str:
    """The code of a module's own file, which is the parent file if the module is a folder."""
    files = [module / f"{name}.rs" for name in PARENTS] + [module.with_suffix(".rs")]
    return without_comments("".join(file.read_text() for file in files if file.exists()))


def exported_names(module: Path) -> set[str]:
    """The names that `use module::*` imports."""
    item = r"(?:const fn|async fn|const|enum|fn|mod|static|struct|trait|type)"
    own = re.findall(rf"(?m)^pub(?:\(.*?\))? {item} (\w+)", module_code(module))
    return {*own, *reexports(module)} if module.is_dir() else set(own)


@cache
def reexports(folder: Path) -> dict[str, str]:
    """The module of each name that the folder's parent file re-exports."""
    own = "".join(f"{name}::" for name in module_path(folder))
    use = rf"(?m)^(?:pub(?:\(.*?\))? )?use (?:crate::{own}|self::)?(\w+)([^;]*);"
    by_glob: dict[str, str] = {}
    by_name: dict[str, str] = {}
    for module, names in re.findall(use, module_code(folder)):
        if names == "::*":
            by_glob |= dict.fromkeys(exported_names(folder / module), module)
        else:
            by_name |= dict.fromkeys(re.findall(r"\w+", names), module)
    return by_glob | by_name


def name_in(folder: Path, path: ModulePath) -> str | None:
    """The folder's module or item that a path names, also through a re-export further up."""
    base = module_path(folder)
    for depth, step in enumerate(base):
        if len(path) <= depth:
            return None
        if path[depth] != step:
            above = folder.parents[len(base) - depth - 1]
            if reexports(above).get(path[depth]) != step:
                return None
            path = (*path[:depth], step, *path[depth:])
    return path[len(base)] if len(path) > len(base) else None


def imports(folder: Path) -> Iterator[tuple[Path, str, str, str]]:
    """Each file below the folder, its module there, a name that it uses, and that name's module."""
    base = module_path(folder)
    modules = modules_in(folder)
    owners = reexports(folder) | {name: name for name in [*modules, "*"]}
    for file in sorted(folder.rglob("*.rs")):
        own = module_path(file)
        if len(own) == len(base) or own[len(base)] not in modules:
            continue
        names = {name_in(folder, path) for path in used_paths(file.read_text(), own)}
        for name in sorted(name for name in owners if name in names):
            yield file.relative_to(ROOT), own[len(base)], name, owners[name]


def is_test(module: str) -> bool:
    return re.fullmatch(r"(\w+_)?tests", module) is not None


def order_problems(folder: Path, order: list[str]) -> Iterator[str]:
    where = folder.relative_to(ROOT)
    for module in sorted(modules_in(folder).symmetric_difference(order)):
        if module in order or not is_test(module):
            yield f"{PAGE}: `{module}` must be both in the code map and in {where}"
    for file, module, name, owner in imports(folder):
        if module in order and (owner == "*" or owner in order[order.index(module) + 1 :]):
            yield f"{file}: uses `{name}`, which is in a later layer of {where}"


def cycle_problems(folder: Path) -> Iterator[str]:
    graph: TopologicalSorter[str] = TopologicalSorter()
    for file, module, _, owner in imports(folder):
        if owner == "*" and not is_test(module):
            yield f"{file}: imports `*` from its folder, which can hide a cycle"
        elif owner != module:
            graph.add(module, owner)
    try:
        graph.prepare()
    except CycleError as error:
        yield f"{folder.relative_to(ROOT)}: import cycle {' <- '.join(error.args[1])}"


def check_parser() -> None:
    source = """use crate::{a::{x, y as z}, b}; // crate::comment
        fn f() { super::super::c::g("crate::text"); if super::sibling { h() } }
mod tests {
    use super::super::parent;
    use super::super::super::d;
}
use super::super::e::*;"""
    paths = ["::".join(path) for path in used_paths(source, ("m", "n"))]
    assert paths == ["a::x", "a::y", "b", "c::g", "m::sibling", "m::parent", "d", "e::*"], paths
    assert outline("a  text\n  b/\n    c.rs\n  d.rs\ne") == {
        "a": {"b": {"c": {}}, "d": {}},
        "e": {},
    }


def check_reexports() -> None:
    """`FareClass` reaches `seat_map` through two globs, and must still lead to its file."""
    model = ROOT / "actors/src/seat_map/model"
    assert name_in(model, ("seat_map", "FareClass")) == "FareClass"
    assert name_in(model, ("seat_map", "SeatMap")) is None
    assert reexports(model)["FareClass"] == "fare_class"


def main() -> None:
    check_parser()
    check_reexports()
    code_map = (ROOT / PAGE).read_text().split("## Code map")[1].split("```")[1]
    orders = dict(ordered_folders(ROOT, outline(code_map)))
    found = [f"{PAGE}: list the modules of {it}" for it in REQUIRED if ROOT / it not in orders]
    for folder, order in orders.items():
        found.extend(order_problems(folder, order))
    for top in WITHOUT_CYCLES:
        for parent in sorted((ROOT / top).rglob("mod.rs")):
            found.extend(cycle_problems(parent.parent))
    if found:
        sys.exit("\n".join(found))
    print("ok      layers of", ", ".join(str(folder.relative_to(ROOT)) for folder in orders))


if __name__ == "__main__":
    main()
