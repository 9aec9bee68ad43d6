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
INVENTORY = "^/api/v1/trips"
CATALOG = "^/api/v1/(events|shows)"


def existing_ids(shop):
    """Settings with ids of real objects, so that generated requests get past the lookup."""
    real = Resources(shop, shop.admin, shop.admin)
    by_prefix = {
        "trips": {name: getattr(real, name)() for name in ("trip", "seat", "hold", "block")},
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
    fields = {"body.show_id": real.show(), "body.booking_id": real.booking()}
    return {"operations": operations, "parameters": fields}


@pytest.mark.parametrize(
    "paths",
    [INVENTORY, CATALOG, f"^(?!{INVENTORY}|{CATALOG})"],
    ids=["inventory", "catalog", "other"],
)
def test_schemathesis(new_shop, tmp_path, paths):
    # PostgreSQL is the stricter database about types and text.
    shop = new_shop("postgres", payments={"provider": "sandbox"})
    caller, probe = (shop.gateway, "trips") if paths == INVENTORY else (shop.admin, "admin/users")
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
