"""The comparison of OpenAPI documents tells breaking changes from compatible ones."""

import json
from functools import reduce
from operator import getitem

import pytest

from compat.openapi_diff import Json, breaking_changes
from compat.releases import ROOT


def changes_after(place: str, edit: Json) -> list[str]:
    """Edits an object below a path or a schema. None removes a key, and a tuple extends a list."""
    old, new = (json.loads((ROOT / "edge/openapi.json").read_bytes()) for _ in range(2))
    root = new["paths"] if place.startswith("/") else new["components"]["schemas"]
    target = reduce(getitem, place.split(), root)
    for key, value in edit.items():
        if value is None:
            del target[key]
        else:
            target[key] = [*target[key], *value] if isinstance(value, tuple) else value
    return breaking_changes(old, new)


TEXT = {"type": "string"}
NULLABLE = {"type": ["string", "null"]}
ROLE = {"$ref": "#/components/schemas/Role"}
QUERY = {"in": "query", "name": "region", "schema": TEXT}
BREAKING: dict[str, tuple[str, Json]] = {
    "GET /api/v1/shop: removed": ("/api/v1/shop", {"get": None}),
    "200: removed": ("/api/v1/shop get responses", {"200": None}),
    "application/json removed": ("/api/v1/shop get responses 200", {"content": None}),
    "operationId: changed": ("/api/v1/shop get", {"operationId": "renamed"}),
    "security: changed": ("/api/v1/shop get", {"security": [{"token": []}]}),
    "region: now required": ("/api/v1/shop get", {"parameters": (QUERY | {"required": True},)}),
    "show_id: removed": ("/api/v1/queue/status get", {"parameters": []}),
    "body: now required": ("/api/v1/auth/logout post", {"requestBody": {"required": True}}),
    "user.email: removed": ("User properties", {"email": None}),
    "bookings[].zone: removed": ("Booking properties", {"zone": None}),
    "user.id: may now be null": ("User properties id", NULLABLE),
    "user.role: may now be null": (
        "User properties",
        {"role": {"oneOf": [ROLE, {"type": "null"}]}},
    ),
    "meta.total: may now be number": ("Meta properties total", {"type": "number"}),
    "quantity: format changed": ("Booking properties quantity", {"format": "int64"}),
    "user.id: now optional": ("User", {"required": []}),
    "role: value admin removed": ("Role", {"enum": ["user", "organizer"]}),
    "body.code: now required": ("LoginRequest", {"required": ("code",)}),
    "body.phone: removed": ("RegisterRequest properties", {"phone": None}),
    "body.phone: no longer accepts null": ("RegisterRequest properties phone", TEXT),
    "no longer accepts integer": ("FeedPosition", {"oneOf": [TEXT]}),
    "body.email: maxLength changed": ("LoginRequest properties email", {"maxLength": 5}),
    "body.email: minLength changed": ("LoginRequest properties email", {"minLength": 50}),
    "body.email: pattern changed": ("LoginRequest properties email", {"pattern": "^a"}),
    "body.email: enum added": ("LoginRequest properties email", {"enum": ["a"]}),
}
COMPATIBLE: dict[str, tuple[str, Json]] = {
    "new route": ("/api/v1/shop", {"put": {"operationId": "edit_shop", "responses": {}}}),
    "new optional parameter": ("/api/v1/shop get", {"parameters": (QUERY,)}),
    "new kind of credential": ("/api/v1/auth/me get", {"security": ({"api_key": []},)}),
    "new optional request field": ("LoginRequest properties", {"code": TEXT}),
    "request field becomes optional": ("LoginRequest", {"required": []}),
    "request field accepts null": ("LoginRequest properties email", NULLABLE),
    "new response field": ("User", {"allOf": [{"properties": {"a": TEXT}, "required": ["a"]}]}),
    "response field is never null": ("User properties phone", TEXT),
    "new enum value": ("Role", {"enum": ("auditor",)}),
    "reference is wrapped": ("User properties", {"role": {"allOf": [ROLE]}}),
}


@pytest.mark.parametrize("message", BREAKING)
def test_a_breaking_change_is_reported(message: str) -> None:
    changes = changes_after(*BREAKING[message])
    assert any(change.endswith(message) for change in changes), changes


@pytest.mark.parametrize("name", COMPATIBLE)
def test_a_compatible_change_passes(name: str) -> None:
    assert changes_after(*COMPATIBLE[name]) == []
