-- Overrides per aspect, consent to named bookings, and schedules and imports as jobs.

-- One bit for each aspect in which the trip does not follow its schedule.
ALTER TABLE shows ADD COLUMN overrides BIGINT NOT NULL DEFAULT 0;

-- JSON: the bookings and allocations that the pending change may end.
ALTER TABLE trip_schedules ADD COLUMN consent TEXT NOT NULL DEFAULT '{}';
UPDATE trip_schedules SET consent = '{"granted_until_ms":' || CAST(due_at AS TEXT) || '}'
    WHERE forced = 1 AND applied_revision <> revision;
ALTER TABLE trip_schedules DROP COLUMN forced;
ALTER TABLE trip_schedules DROP COLUMN leased_until;
-- The next run finishes pending changes, and finds the overrides of trips that were edited.
UPDATE trip_schedules SET due_at = 0;

-- What a user was last told that a change of a route or schedule would end.
CREATE TABLE announced_endings (
    -- A hash of the user and the change.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    -- JSON.
    endings TEXT NOT NULL,
    created_at BIGINT NOT NULL
);

INSERT INTO jobs (id, tenant_id, kind, subject, run_at)
    SELECT 'run_import.' || id, tenant_id, 'run_import', id, created_at FROM imports
    WHERE state IN ('previewing', 'applying');
DROP INDEX imports_by_state;

CREATE INDEX trip_schedules_by_route ON trip_schedules (route_id);
CREATE INDEX trip_schedules_by_bus ON trip_schedules (bus_id);
DROP INDEX shows_by_bus;
CREATE INDEX shows_by_bus ON shows (bus_id, listed_until);
