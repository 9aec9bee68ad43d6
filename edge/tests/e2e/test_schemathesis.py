"""Generated requests cause no 5xx, and every response matches /openapi.json."""

import subprocess
import sys
from pathlib import Path

import pytest
import tomli_w

from harness.processes import ENVIRONMENT
from harness.routes import Resources

CHECKS = [
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
]
# Streams never end, and logging out would leave the remaining requests unauthenticated.
EXCLUDED = "/(changes|logout)$"
HOLDS = "^/api/v1/(holds|trips/.+/(holds|blocks|batch))"
INVENTORY = [HOLDS, f"^(?!{HOLDS})/api/v1/trips", "^/api/v1/feed"]
CATALOG = "^/api/v1/(events|shows)"


def existing_ids(shop):
    """Settings with ids of real objects, so that generated requests get past the lookup."""
    real = Resources(shop, shop.admin, shop.admin)
    by_prefix = {
        "trips": {name: getattr(real, name)() for name in ("trip", "seat", "hold", "block")},
        "feed": {"shard": real.shard(), "group": real.group()},
        "events": {"slug": real.slug()},
        "shows": {"id": real.show()},
        "bookings": {"id": real.booking()},
        "payments": {"id": real.payment()},
        "admin/users": {"id": real.user()},
    }
    operations = [
        {
            "include-path-regex": f"^/api/v1/{prefix}/",
            "parameters": {f"path.{name}": value for name, value in values.items()},
        }
        for prefix, values in by_prefix.items()
    ]
    # Requests that end a trip get one of their own.
    ending = "^/api/v1/trips/[^/]+/(cancel|archive)$"
    operations.insert(
        0, {"include-path-regex": ending, "parameters": {"path.trip": shop.trip().id}}
    )
    fields = {"body.show_id": real.show(), "body.booking_id": real.booking()}
    return {"operations": operations, "parameters": fields | {"query.wait_ms": 0}}


@pytest.mark.parametrize(
    "paths",
    [*INVENTORY, CATALOG, f"^(?!{'|'.join(INVENTORY)}|{CATALOG})"],
    ids=["holds", "trips", "feed", "catalog", "other"],
)
def test_schemathesis(new_shop, tmp_path, paths):
    # PostgreSQL is the stricter database about types and text.
    shop = new_shop("postgres", payments={"provider": "sandbox"})
    caller, probe = (shop.gateway, "trips") if paths in INVENTORY else (shop.admin, "admin/users")
    config = {"headers": caller.headers} | existing_ids(shop)
    (tmp_path / "schemathesis.toml").write_text(tomli_w.dumps(config))
    options = {
        "include-path-regex": paths,
        "exclude-path-regex": EXCLUDED,
        "checks": ",".join(CHECKS),
        "phases": "fuzzing",
        "seed": 1,
        "max-examples": 25,
        "generation-database": "none",
        "generation-with-security-parameters": "false",
        "suppress-health-check": "all",
    }
    command = [Path(sys.executable).with_name("st"), "run", f"{shop.edge.url}/openapi.json"]
    command += [f"--{name}={value}" for name, value in options.items()]
    assert subprocess.run(command, cwd=tmp_path, env=ENVIRONMENT).returncode == 0
    assert caller.get(probe).is_success, "the run lost its credentials"
