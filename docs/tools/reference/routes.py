"""An index of the OpenAPI document."""

import json
from collections import defaultdict
from collections.abc import Iterator

from .markdown import read, table

CREDENTIALS = {"api_key": "API key", "picker_token": "picker token", "token": "access token"}
INTRODUCTION = """
A running edge describes the parameters, fields and responses of its routes on its **OpenAPI page**,
`/swagger`, where you can also call them. With `seatgrid dev`, that is
<http://127.0.0.1:8080/swagger>. To generate a client, use the edge's `/openapi.json` or
[the copy in the repository](../../edge/openapi.json).

This index lists every route under its OpenAPI tag, with the credential and the scope or role that
it needs. A route without one may still check a password, signature or token in its request.
See [the HTTP API](../gateway/http.md) for authentication, retries and errors.
"""


def page() -> Iterator[str]:
    yield from ("# HTTP routes", INTRODUCTION)
    by_tag = defaultdict(list)
    for path, methods in json.loads(read("edge/openapi.json"))["paths"].items():
        for method, route in methods.items():
            access = " or ".join(map(credential, route.get("security") or [{}]))
            row = f"`{method.upper()} {path}`", access, " ".join(route["summary"].split())
            by_tag[route["tags"][0]].append(row)
    for tag, rows in sorted(by_tag.items()):
        yield from (f"## {tag}", table(["Route", "Credential", "Purpose"], rows))


def credential(requirement: dict[str, list[str]]) -> str:
    parts = (
        CREDENTIALS[scheme] + "".join(f" `{scope}`" for scope in scopes)
        for scheme, scopes in requirement.items()
    )
    return " and ".join(parts) or "none"
