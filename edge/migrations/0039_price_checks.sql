-- The stops that a price rule knows by an earlier name.
CREATE TABLE renamed_stops (
    tenant_id TEXT NOT NULL,
    -- The stop's id. For a stop without one, the id of its show.
    scope TEXT NOT NULL,
    name TEXT NOT NULL,
    former_name TEXT NOT NULL,
    PRIMARY KEY (tenant_id, scope, name, former_name)
);

-- Has a row once the stored prices are known to keep their meaning, or an operator has accepted
-- the list of those that do not.
CREATE TABLE price_checks (
    id BIGINT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default'
);
