"""Generates `seatgrid.v1` from the repository's .proto files. An sdist already contains it."""

import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

HERE = Path(__file__).resolve().parent
PROTOS = HERE.parent.parent / "proto" / "proto"
MODULES = (
    *("bundles", "changes", "cluster", "feed", "inventory"),
    *("management", "seasons", "types", "waitlist"),
)
IS_SDIST = (HERE / "PKG-INFO").exists()


class GenerateMessages(BuildHookInterface[Any]):
    def dependencies(self) -> list[str]:
        # Generated code needs a protobuf runtime at least as new as its compiler.
        return [] if IS_SDIST else ["grpcio-tools==1.76.*"]

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if IS_SDIST:
            return
        source = HERE / "src"
        package = source / "seatgrid" / "v1"
        shutil.rmtree(package, ignore_errors=True)
        package.mkdir()
        (package / "__init__.py").touch()
        protoc = [sys.executable, "-m", "grpc_tools.protoc", f"-I{PROTOS}"]
        outputs = [f"--python_out={source}", f"--pyi_out={source}"]
        inputs = [f"seatgrid/v1/{module}.proto" for module in MODULES]
        subprocess.run([*protoc, *outputs, *inputs], check=True)
