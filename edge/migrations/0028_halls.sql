-- Saved halls.

CREATE TABLE halls (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    name TEXT NOT NULL,
    -- The name in lower case.
    name_key TEXT NOT NULL,
    version BIGINT NOT NULL,
    capacity BIGINT NOT NULL,
    -- JSON: the names of the layout's zones.
    zones TEXT NOT NULL,
    updated_at BIGINT NOT NULL,
    layout_hash TEXT NOT NULL,
    -- The layout file as uploaded. It is last, so that SQLite can list halls without reading it.
    layout TEXT NOT NULL,
    UNIQUE (tenant_id, name_key)
);

-- The hall that a show's layout was copied from, and that hall's `layout_hash` at the time.
ALTER TABLE shows ADD COLUMN hall_id TEXT;
ALTER TABLE shows ADD COLUMN hall_layout_hash TEXT;
CREATE INDEX shows_by_hall ON shows (hall_id, listed_until) WHERE hall_id IS NOT NULL;
