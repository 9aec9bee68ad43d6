"""Finds the changes between two OpenAPI 3.1 documents that break a client of the older one.

Every old request must stay valid, and every response must keep its fields and their types. New
routes, optional request fields, response fields, statuses and enum values are compatible.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

Json = dict[str, Any]

LOWER_BOUNDS = "minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties"
UPPER_BOUNDS = "maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties"
NESTED = "items", "additionalProperties", "propertyNames"
ANNOTATIONS = "description", "title", "example", "examples", "deprecated"
# Any other keyword, such as `pattern` or `format`, is a constraint that is compared for equality.
KNOWN = {"type", "enum", "default", "properties", "required"}.union(
    LOWER_BOUNDS, UPPER_BOUNDS, NESTED, ANNOTATIONS
)


def breaking_changes(old: Json, new: Json) -> list[str]:
    requests = Comparison(old, new, is_request=True)
    responses = Comparison(old, new, is_request=False)
    found = [
        f"security scheme {name}: changed"
        for name, scheme in old["components"]["securitySchemes"].items()
        if new["components"]["securitySchemes"].get(name) != scheme
    ]
    for path, item in old["paths"].items():
        for method, before in item.items():
            route = f"{method.upper()} {path}"
            if after := new["paths"].get(path, {}).get(method):
                changes = _operation_changes(before, after, requests, responses)
                found += (f"{route} {change}" for change in changes)
            else:
                found.append(f"{route}: removed")
    return found


def _alternatives(document: Json, schema: Json | bool) -> list[Json]:
    """The schema as a union of schemas that have one type and no reference or combinator."""
    if isinstance(schema, bool):
        return [{}] if schema else []
    own = dict(schema)
    parts = list(own.pop("allOf", []))
    if reference := own.pop("$ref", None):
        parts.append(document["components"]["schemas"][reference.rpartition("/")[2]])
    unions = [[part] for part in parts] + [own.pop(key) for key in ("oneOf", "anyOf") if key in own]
    if isinstance(own.get("type"), list):
        unions.append([{"type": name} for name in own.pop("type")])
    result = [own]
    for union in unions:
        choices = [choice for member in union for choice in _alternatives(document, member)]
        result = [_merge(base, choice) for base in result for choice in choices]
    return [{"type": "null"} if each.get("type") == "null" else each for each in result]


def _merge(first: Json, second: Json) -> Json:
    return {
        **second,
        **first,
        "properties": first.get("properties", {}) | second.get("properties", {}),
        "required": first.get("required", []) + second.get("required", []),
    }


@dataclass
class Comparison:
    """Checks that the receiver accepts everything that the sender may send.

    A request is sent under the old document and received under the new one; a response the
    other way round.
    """

    old_document: Json
    new_document: Json
    is_request: bool
    # The pairs of schemas being compared, which ends the descent into a recursive schema.
    active: list[tuple[Json | bool, Json | bool]] = field(default_factory=list)

    def content(self, at: str, old: Json, new: Json) -> Iterator[str]:
        for media_type, before in old.get("content", {}).items():
            if (after := new.get("content", {}).get(media_type)) is None:
                yield f"{at}: {media_type} removed"
            else:
                yield from self.schemas(at, before.get("schema", {}), after.get("schema", {}))

    def schemas(self, at: str, old: Json | bool, new: Json | bool) -> list[str]:
        if (old, new) in self.active:
            return []
        self.active.append((old, new))
        olds, news = _alternatives(self.old_document, old), _alternatives(self.new_document, new)
        senders, receivers = (olds, news) if self.is_request else (news, olds)
        verdict = "no longer accepts" if self.is_request else "may now be"
        found = []
        for sent in senders:
            kind = sent.get("type", "any value")
            accepting = {None, kind, "number" if kind == "integer" else kind}
            attempts = [
                [*self._constraints(at, sent, received), *self._members(at, sent, received)]
                for received in receivers
                if received.get("type") in accepting
            ]
            closest = min(attempts, key=len, default=[f"{at}: {verdict} {kind}"])
            found += closest
        self.active.pop()
        return found

    def _constraints(self, at: str, sent: Json, received: Json) -> Iterator[str]:
        for key, limit in received.items():
            if key in LOWER_BOUNDS:
                holds = key in sent and sent[key] >= limit
            elif key in UPPER_BOUNDS:
                holds = key in sent and sent[key] <= limit
            else:
                value = sent.get(key)
                holds = key in KNOWN or value == limit or (value, limit) == ("int32", "int64")
            if not holds:
                yield f"{at}: {key} changed"
        if self.is_request and "default" in sent and sent["default"] != received.get("default"):
            yield f"{at}: default changed"
        if "enum" in received and "enum" not in sent:
            yield f"{at}: enum {'added' if self.is_request else 'removed'}"

    def _members(self, at: str, sent: Json, received: Json) -> Iterator[str]:
        old, new = (sent, received) if self.is_request else (received, sent)
        for value in old.get("enum", []):
            if "enum" in new and value not in new["enum"]:
                yield f"{at}: value {value} removed"
        removed = set()
        for name, before in old.get("properties", {}).items():
            if name in new.get("properties", {}):
                yield from self.schemas(f"{at}.{name}", before, new["properties"][name])
            else:
                removed.add(name)
                yield f"{at}.{name}: removed"
        for name in sorted({*received.get("required", [])} - {*sent.get("required", []), *removed}):
            yield f"{at}.{name}: now {'required' if self.is_request else 'optional'}"
        for key in NESTED:
            # A response may gain fields even if its schema is closed.
            if key in received and (self.is_request or received[key] is not False):
                yield from self.schemas(f"{at}[]", old.get(key, True), new.get(key, True))


def _operation_changes(
    old: Json, new: Json, requests: Comparison, responses: Comparison
) -> Iterator[str]:
    # Generated clients name their methods after the id.
    if old["operationId"] != new["operationId"]:
        yield "operationId: changed"
    accepted = new.get("security") or [{}]
    if {} not in accepted and any(each not in accepted for each in old.get("security") or [{}]):
        yield "security: changed"
    yield from requests.schemas("parameters", _parameters(old), _parameters(new))
    old_body, new_body = old.get("requestBody", {}), new.get("requestBody", {})
    if new_body.get("required") and not old_body.get("required"):
        yield "body: now required"
    yield from requests.content("body", old_body, new_body)
    for status, before in old["responses"].items():
        if status in new["responses"]:
            yield from responses.content(status, before, new["responses"][status])
        else:
            yield f"{status}: removed"


def _parameters(operation: Json) -> Json:
    """The parameters as the schema of one object."""
    named = {f"{each['in']}.{each['name']}": each for each in operation.get("parameters", [])}
    return {
        "properties": {name: each["schema"] for name, each in named.items()},
        "required": [name for name, each in named.items() if each.get("required")],
    }
