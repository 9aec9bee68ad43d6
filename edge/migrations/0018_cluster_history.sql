-- Reconciliation after a restore.

-- One row: the history of the cluster that this database describes.
CREATE TABLE cluster_history (
    tenant_id TEXT PRIMARY KEY,
    history BIGINT NOT NULL DEFAULT 0,
    changed_at BIGINT NOT NULL DEFAULT 0,
    -- Only grows, so a process that reads a lower value knows that the database was restored.
    heartbeat BIGINT NOT NULL DEFAULT 0,
    -- The id of the latest reconciliation, and the number of trips that it began with.
    run TEXT NOT NULL DEFAULT '',
    trips BIGINT NOT NULL DEFAULT 0,
    lease TEXT,
    lease_until BIGINT NOT NULL DEFAULT 0
);
INSERT INTO cluster_history (tenant_id) VALUES ('default');

-- Trips that are not sold until they are reconciled.
CREATE TABLE blocked_trips (
    trip_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    run TEXT NOT NULL,
    listed_until BIGINT,
    -- JSON: the state to leave the trip in. It is stored before the first change to the trip.
    target TEXT
);

-- What is needed to open a show's trip again.
CREATE TABLE trip_definitions (
    show_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    definition TEXT NOT NULL,
    -- Set if the trip was opened again after a restore. Another restore can bring the first back.
    first_incarnation BIGINT
);

-- The hold's fence when the booking last followed a change in the cluster.
ALTER TABLE bookings ADD COLUMN followed_fence BIGINT;

-- An offset is valid until the next reconciliation. After that, reading resumes at the time.
ALTER TABLE catalog_offsets ADD COLUMN run TEXT NOT NULL DEFAULT '';
ALTER TABLE catalog_offsets ADD COLUMN followed_until BIGINT;
ALTER TABLE report_cursors ADD COLUMN history BIGINT NOT NULL DEFAULT 0;
