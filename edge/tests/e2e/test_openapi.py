"""edge/openapi.json is the served document. `.ci/compat-api` compares it with the released ones."""

import json
from pathlib import Path

COMMITTED = Path(__file__).parents[2] / "openapi.json"


def test_the_committed_document_is_the_served_one(sqlite_shop):
    served = sqlite_shop.public.get("/openapi.json").json()
    is_current = served == json.loads(COMMITTED.read_bytes())
    assert is_current, "edge/openapi.json is out of date: run `npm run openapi` in edge/"
