"""Every role on every staff route, against the table of permissions that the edge serves."""

import re
from pathlib import Path

import pytest

from harness.client import cause, ok, refused
from harness.routes import PERMISSIONS, operations
from harness.shop import address

MANUAL = Path(__file__).parents[3] / "docs/selling/roles.md"


@pytest.fixture(scope="module")
def roles(sqlite_shop):
    return {role["role"]: role for role in ok(sqlite_shop.public.get("orgs/roles"))}


def staff_routes(shop):
    """The method, a path and the permission of each. No path names an object that exists."""
    for operation in operations(shop).values():
        scopes = [it for need in operation.get("security", []) for it in need.get("token", [])]
        needed = [it.removeprefix("staff:") for it in scopes if it.startswith("staff:")]
        if operation["path"].startswith(("/api/v1/operator/", "/api/v1/catalog/")):
            assert needed, operation["path"]
        for permission in needed:
            yield operation["method"].upper(), re.sub(r"{\w+}", "x", operation["path"]), permission


def test_every_role_passes_exactly_the_routes_of_its_permissions(sqlite_shop, roles):
    org = sqlite_shop.org()
    routes = sorted(staff_routes(sqlite_shop), key=lambda route: route[1].endswith("/orgs/leave"))
    assert {permission for *_, permission in routes} == set(roles["owner"]["permissions"])
    for name, role in roles.items():
        member = org.staff(name)
        assert ok(member.get("orgs/current"))["permissions"] == role["permissions"]
        for method, path, permission in routes:
            response = member.request(method, path, json=None if method == "GET" else {})
            case = f"{name}: {method} {path}: {response.text}"
            if permission in role["permissions"]:
                assert response.status_code in (200, 400, 404, 409), case
            else:
                assert response.status_code == 403, case
                assert response.json()["error"]["details"]["permission"] == permission, case


def test_the_table_is_that_of_the_authorisation_matrix(roles):
    assert {name: " ".join(role["permissions"]) for name, role in roles.items()} == PERMISSIONS


def test_the_manual_has_the_same_table(roles):
    section = MANUAL.read_text().partition("\n## Permissions\n")[2].partition("\n#")[0]
    lines = [line.split("|")[1:-1] for line in section.splitlines() if line.startswith("| ")]
    header, *rows = ([cell.strip(" `") for cell in line] for line in lines)
    assert header[2:] == list(roles)
    for column, role in enumerate(roles.values(), start=2):
        granted = [row for row in rows if row[column]]
        assert [row[0] for row in granted] == role["permissions"]
        assert " ".join(f"{row[1]}." for row in granted) == role["description"]


def test_a_refusal_names_whom_to_ask(sqlite_shop):
    response = sqlite_shop.org().staff("conductor").get("operator/pricing")
    assert cause(response, 403, "FORBIDDEN").endswith("ask a member with the role owner or manager")


def test_nobody_grants_a_permission_that_they_lack(sqlite_shop, roles):
    org = sqlite_shop.org()
    colleague = org.hire("conductor")
    for name, own in roles.items():
        member, has = org.staff(name), set(own["permissions"])
        for granted, role in roles.items():
            invited = org.invite(address(), granted, by=member)
            changed = member.put(f"orgs/staff/{colleague.id}", role=granted)
            if "people" in has and has >= set(role["permissions"]):
                ok(org.owner.delete(f"orgs/invites/{ok(invited, 201)['id']}"))
                ok(changed)
            else:
                refused(invited, 403, "FORBIDDEN")
                refused(changed, 403, "FORBIDDEN")
        # A key can sell, cancel and read bookings.
        key = member.post("orgs/api-keys", name=name, scope="manage")
        assert key.status_code == (201 if has == set(roles["owner"]["permissions"]) else 403)
