"""The RPCs of the .proto files, and the classes that their options declare."""

import functools

from harness.observer import method_spec, services

#: Only the Rust SDK calls these services to change something, so the drivers do not.
ADMINISTRATION = {
    "Backup",
    "Cluster",
    "Faults",
    "Membership",
    "Scrubber",
    "Security",
    "TestClock",
    "TripRestore",
}
#: It carries the requests of other RPCs, whose cases run over it.
PIPELINE = "Inventory/Pipeline"


def requests():
    """The request type of every RPC."""
    return {f"{it.name}/{rpc.name}": rpc.input_type for it in services() for rpc in it.methods}


@functools.cache
def classes() -> dict[str, str]:
    """The name of every RPC's `MethodSpec.RetryClass`."""
    found = {}
    for service in services():
        for rpc in service.methods:
            spec = method_spec(rpc)
            found[f"{service.name}/{rpc.name}"] = spec.RetryClass.Name(spec.retry)
    return found


def changing() -> list[str]:
    """The RPCs that need a case."""
    found = {rpc for rpc, kind in classes().items() if kind not in ("READ", "INTERNAL")}
    return sorted(rpc for rpc in found - {PIPELINE} if rpc.split("/")[0] not in ADMINISTRATION)


def is_sent_once(rpc: str) -> bool:
    return classes()[rpc] == "ONCE"


def is_upload(rpc: str) -> bool:
    service, method = rpc.split("/")
    found = next(it for it in services() if it.name == service)
    return found.methods_by_name[method].client_streaming


def id_field(rpc):
    """The request field that makes a retry recognisable, if there is one."""
    fields = requests()[rpc].fields_by_name
    return next((name for name in ("command_id", "hold_id", "bundle_id") if name in fields), None)
