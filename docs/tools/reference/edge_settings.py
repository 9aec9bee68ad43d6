"""The fields of the edge's `Config`, with their defaults and comments.

This reads formatted Rust with patterns, and fails on a field or default that they do not cover.
"""

import json
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

from .markdown import ROOT, prose, read, table

FIELD = re.compile(r"((?: {4}(?://|#).*\n)*) {4}(?:pub )?(\w+): (.+?)(?: = (.+))?,\n")
# These get a row instead of a section.
INLINE_TABLES = "Login", "Rate"
# The TOML for each form of Rust expression.
LITERALS = {
    r"(\d+|true|false)": r"\1",
    r"positive::<(\d+)>\(\)": r"\1",
    r'(".*")\.into\(\)': r"\1",
    r"String::new\(\)": '""',
    r"Vec::new\(\)": "[]",
    r'vec!\[("\w*")\.into\(\)\]': r"[\1]",
    r"Rate::of::<(\d+), (\d+)>\(\)": r"{ per_minute = \1, burst = \2 }",
    r"\(\[(\d+), (\d+), (\d+), (\d+)\], (\d+)\)\.into\(\)": r'"\1.\2.\3.\4:\5"',
}
INTRODUCTION = """
`seatgrid edge` reads these settings from the file that `--config` names, by default `cluster.toml`.
Unknown keys are errors. A key marked as required is needed only if its table is present.

Environment variables override the file, also in `seatgrid dev`: `edge.stripe.secret_key` is
`SEATGRID_EDGE__STRIPE__SECRET_KEY`. Lists in variables are comma-separated.
"""


@dataclass(frozen=True)
class Field:
    key: str
    type: str
    # A Rust expression, or nothing for a required key.
    default: str
    comment: str


def page() -> Iterator[str]:
    yield from ("# Edge settings", INTRODUCTION)
    yield from section("edge", "Config", "")


def section(path: str, struct: str, comment: str) -> Iterator[str]:
    rows = []
    subsections: list[str] = []
    for field in fields(struct):
        key, inner = f"{path}.{field.key}", re.findall(r"\w+", field.type)[-1]
        if inner not in INLINE_TABLES and body(inner):
            key += ".NAME" if field.type.startswith("BTreeMap") else ""
            subsections += section(key, inner, field.comment)
        elif field.comment:
            rows.append([f"`{field.key}`", default_cell(field.default), field.comment])
        else:
            sys.exit(f"the setting {key} needs a comment above its field")
    yield from (f"## `[{path}]`", comment, table(["Key", "Default", "Meaning"], rows), *subsections)


@cache
def source() -> str:
    return "".join(map(read, sorted(ROOT.glob("edge/base/src/config/*.rs"))))


def find(pattern: str) -> str:
    match = re.search(pattern, source(), re.DOTALL)
    return match[1] if match else ""


def body(struct: str) -> str:
    return find(rf"\n(?:pub struct |section!\(){struct} {{\n(.*?\n)}}")


def fields(struct: str) -> Iterator[Field]:
    text = body(struct)
    if FIELD.sub("", text).strip() or re.search(r"#\[serde\((?!default)", text):
        sys.exit(f"{__file__} cannot read all fields of {struct}")
    defaults = dict(re.findall(r"(\w+): (.*),", find(rf"impl Default for {struct} (.*?)\n}}")))
    for above, key, kind, default in FIELD.findall(text):
        if function := re.search(r'serde\(default = "(.*)"', above):
            default = f"{function[1]}()"
        elif "serde(default)" in above:
            default = "false" if kind == "bool" else f"{kind}::default()"
        implied = "None" if kind.startswith("Option<") else ""
        yield Field(key, kind, default or defaults.get(key, implied), prose(above))


def default_cell(expression: str) -> str:
    words = {"": "required", "SecretString::default()": "required", "None": "unset"}
    return words.get(expression) or f"`{toml(expression)}`"


def toml(expression: str) -> str:
    expression = re.sub(r"(?<=\d)_(?=\d)", "", expression)
    for pattern, template in LITERALS.items():
        if match := re.fullmatch(pattern, expression):
            return match.expand(template)
    if shift := re.fullmatch(r"(\d+) << (\d+)", expression):
        return str(int(shift[1]) << int(shift[2]))
    if variant := re.fullmatch(r"\w+::(\w+)", expression):
        snake_case = re.sub(r"\B(?=[A-Z])", "_", variant[1]).lower()
        return find(rf'rename = ("[^"]*")\)\]\s*{variant[1]},') or f'"{snake_case}"'
    if call := re.fullmatch(r"(\w+)\(\)", expression):
        return toml(find(rf"fn {call[1]}\(.*?{{\s*(.*?)\n}}"))
    if paths := re.fullmatch(r"(\w+)\.map\(PathBuf::from\)\.into\(\)", expression):
        return json.dumps(re.findall(r'"(.*?)"', find(rf"const {paths[1]}:.*?=(.*?);")))
    sys.exit(f"{__file__} cannot read the default `{expression}`")
