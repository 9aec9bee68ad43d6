-- Vehicles, routes, schedules and timetable uploads, and what the catalog needs to follow them.

-- Counts changes to shows. Its row lock makes the order of the numbers that of the commits.
CREATE TABLE catalog_clock (sequence BIGINT NOT NULL, tenant_id TEXT NOT NULL DEFAULT 'default');
INSERT INTO catalog_clock (sequence) VALUES (0);

-- The catalog clock at the show's last change.
ALTER TABLE shows ADD COLUMN sequence BIGINT NOT NULL DEFAULT 0;
ALTER TABLE shows ADD COLUMN bus_id TEXT;
ALTER TABLE shows ADD COLUMN schedule_id TEXT;
-- The revision of the schedule that the trip matches. NULL once the trip was edited by itself.
ALTER TABLE shows ADD COLUMN schedule_revision BIGINT;
ALTER TABLE shows ADD COLUMN cancel_reason TEXT;
CREATE INDEX shows_by_sequence ON shows (sequence, id);
CREATE INDEX shows_by_tenant ON shows (tenant_id, starts_at);
CREATE INDEX shows_by_bus ON shows (bus_id);
CREATE INDEX shows_by_schedule ON shows (schedule_id, starts_at);

-- Slugs appear in public URLs, so organisations share them.
DROP INDEX events_by_slug;
CREATE UNIQUE INDEX events_by_slug ON events (slug) WHERE status <> 'cancelled';

-- Bookings whose passenger was told that the operator ended them.
CREATE TABLE cancellation_notices (
    booking_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL
);

CREATE TABLE buses (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    plate TEXT NOT NULL,
    -- The plate in upper case, without spaces and punctuation.
    plate_key TEXT NOT NULL,
    name TEXT NOT NULL,
    -- The layout file as uploaded.
    layout TEXT NOT NULL,
    capacity BIGINT NOT NULL,
    -- JSON: the names of the layout's zones.
    zones TEXT NOT NULL,
    UNIQUE (tenant_id, plate_key)
);

CREATE TABLE routes (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    name TEXT NOT NULL,
    -- JSON.
    stops TEXT NOT NULL
);
CREATE INDEX routes_by_tenant ON routes (tenant_id, name);

CREATE TABLE trip_schedules (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    route_id TEXT NOT NULL REFERENCES routes (id),
    bus_id TEXT NOT NULL REFERENCES buses (id),
    -- JSON: departure time, days, prices and horizon.
    definition TEXT NOT NULL,
    revision BIGINT NOT NULL,
    -- The revision that the trips were last brought up to.
    applied_revision BIGINT NOT NULL DEFAULT 0,
    -- Whether this revision may end bookings.
    forced BIGINT NOT NULL DEFAULT 0,
    -- The row stays until the upcoming trips are gone.
    deleted BIGINT NOT NULL DEFAULT 0,
    due_at BIGINT NOT NULL,
    leased_until BIGINT NOT NULL DEFAULT 0,
    problem TEXT
);
CREATE INDEX trip_schedules_by_tenant ON trip_schedules (tenant_id);
CREATE INDEX trip_schedules_due ON trip_schedules (due_at);

CREATE TABLE crew (
    -- A show or a schedule. A show without rows has the crew of its schedule.
    subject_id TEXT NOT NULL,
    user_id TEXT NOT NULL REFERENCES users (id),
    tenant_id TEXT NOT NULL,
    duty TEXT NOT NULL,
    PRIMARY KEY (subject_id, user_id)
);
CREATE INDEX crew_by_user ON crew (user_id);

CREATE TABLE imports (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    name TEXT NOT NULL,
    -- Replaces the time zones of the feed's agencies.
    time_zone TEXT,
    state TEXT NOT NULL,
    -- JSON: what the reader found, the chosen days and prices, and the result of the last run.
    feed TEXT NOT NULL,
    settings TEXT,
    difference TEXT,
    forced BIGINT NOT NULL DEFAULT 0,
    error TEXT,
    -- Identifies the run that holds the lease.
    run BIGINT NOT NULL DEFAULT 0,
    leased_until BIGINT NOT NULL DEFAULT 0,
    created_at BIGINT NOT NULL
);
CREATE INDEX imports_by_tenant ON imports (tenant_id, created_at);
CREATE INDEX imports_by_state ON imports (state);

CREATE TABLE import_files (
    import_id TEXT PRIMARY KEY REFERENCES imports (id) ON DELETE CASCADE,
    tenant_id TEXT NOT NULL,
    archive_base64 TEXT NOT NULL
);
