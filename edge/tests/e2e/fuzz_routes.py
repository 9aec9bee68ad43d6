"""Generated requests cause no 5xx, and every response matches /openapi.json.

It runs only when named: edge/tests/e2e/run BINARY fuzz_routes.py
"""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import tomli_w

from harness.processes import ENVIRONMENT
from harness.routes import Resources, operations
from harness.rules import RULES
from harness.sampling import SAMPLE
from harness.seating import PickerToken

CHECKS = [
    "not_a_server_error",
    "status_code_conformance",
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
]
# Streams never end, and logging out would leave the remaining requests unauthenticated.
EXCLUDED = "/((shows|trips)/[^/]+/changes|stream|logout)$"
HOLDS = "^/api/v1/(holds|trips/.+/(holds|blocks|batch))"
OTHER_KEYED = "^/api/v1/(feed|bundles|departures|seasons|picker-tokens)"
INVENTORY = [HOLDS, f"^(?!{HOLDS})/api/v1/trips", OTHER_KEYED]
CATALOG = "^/api/v1/(events|shows|search)"
FLEET = "^/api/v1/(catalog|operator/(buses|layouts|routes|schedules|imports))"
STAFF = [FLEET, f"^(?!{FLEET})/api/v1/(operator|orgs)"]
PICKER = "^/api/v1/picker/"
GATE = "^/api/v1/check-ins"
GROUPS = [*INVENTORY, CATALOG, *STAFF, PICKER, GATE]
# Per operation. Raise it for a longer search.
EXAMPLES = int(os.environ.get("SCHEMATHESIS_EXAMPLES", "12"))
ENDS_ITS_OBJECT = r"^DELETE |/(cancel|leave|remove|erase|approve|reject)$"


def ids_from_rules(shop, paths, caller):
    """Gives each operation the real objects that its rule in the access matrix names."""
    documented, shared, settings = operations(shop), {}, []
    owner = shop.user()
    for rule in RULES:
        operation = documented[rule.key]
        if rule.resources is Resources or not re.search(paths, operation["path"]):
            continue
        names = re.findall(r"{(\w+)}", operation["path"])
        wanted = dict(
            zip((f"path.{n}" for n in names), re.findall(r"{\w+}", rule.route), strict=True)
        )
        wanted |= {f"body.{name}": it for name, it in rule.fields.items() if name.endswith("_id")}
        made = {} if re.search(ENDS_ITS_OBJECT, rule.route) else shared
        # The objects of one request belong together, such as a trip and its bundle.
        kind = (rule.resources, *wanted.items())
        if kind not in made:
            resources = rule.resources(shop, owner, caller)
            made[kind] = {key: resources.fill(it) for key, it in wanted.items()}
        if wanted:
            only = {
                "include-path": operation["path"],
                "include-method": operation["method"].upper(),
            }
            settings.append(only | {"parameters": made[kind]})
    return settings


def existing_ids(shop, paths, caller):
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
    settings = [
        {
            "include-path-regex": f"^/api/v1/{prefix}/",
            "parameters": {f"path.{name}": value for name, value in values.items()},
        }
        for prefix, values in by_prefix.items()
    ]
    # Requests that end a trip get one of their own.
    ending = "^/api/v1/trips/[^/]+/(cancel|archive)$"
    settings.insert(0, {"include-path-regex": ending, "parameters": {"path.trip": shop.trip().id}})
    fields = {"body.show_id": real.show(), "body.booking_id": real.booking()}
    fields |= {"query.wait_ms": 0, "header.X-Organisation": shop.shared_org.id}
    return {"operations": ids_from_rules(shop, paths, caller) + settings, "parameters": fields}


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "paths",
    [*GROUPS, f"^(?!{'|'.join(GROUPS)})"],
    ids=["holds", "trips", "feed", "catalog", "fleet", "staff", "picker", "gate", "other"],
)
def test_schemathesis(new_shop, tmp_path, paths):
    # PostgreSQL is the stricter database about types and text.
    shop = new_shop("postgres", payments={"provider": "sandbox"})
    caller, probe = (shop.gateway, "trips") if paths in INVENTORY else (shop.admin, "admin/users")
    if paths == GATE:
        caller, probe = shop.gate, "check-ins/keys"
    if paths in STAFF:
        # An admin has an owner's rights, and cannot lose them to a generated request.
        caller, probe = shop.shared_org.acting(caller), "orgs/current"
    if paths == PICKER:
        caller, probe = PickerToken(shop.shared_trip).browser, "picker/session"
    creator = caller if paths == PICKER else shop.shared_org.owner
    config = {"headers": caller.headers} | existing_ids(shop, paths, creator)
    (tmp_path / "schemathesis.toml").write_text(tomli_w.dumps(config))
    options = {
        "include-path-regex": paths,
        "exclude-path-regex": EXCLUDED,
        "checks": ",".join(CHECKS),
        "phases": "fuzzing",
        "seed": SAMPLE,
        "max-examples": EXAMPLES,
        "generation-database": "none",
        "generation-with-security-parameters": "false",
        "suppress-health-check": "all",
    }
    command = [Path(sys.executable).with_name("st"), "run", f"{shop.edge.url}/openapi.json"]
    command += [f"--{name}={value}" for name, value in options.items()]
    assert subprocess.run(command, cwd=tmp_path, env=ENVIRONMENT).returncode == 0
    assert caller.get(probe).is_success, "the run lost its credentials"
