-- Retention, order events without a shared lock, and indexes that keep queries off the history.

-- SQLite cannot drop a primary key, so the table is copied.
ALTER TABLE order_events RENAME TO old_order_events;
CREATE TABLE order_events (
    -- On PostgreSQL, NULL until a background task has numbered the committed event.
    seq BIGINT,
    tenant_id TEXT NOT NULL,
    kind TEXT NOT NULL,
    -- The booking's status before the event.
    previous TEXT,
    order_id TEXT NOT NULL,
    booking_id TEXT NOT NULL,
    show_id TEXT NOT NULL,
    from_stop BIGINT NOT NULL,
    to_stop BIGINT NOT NULL,
    zone TEXT,
    quantity BIGINT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    reserved_at BIGINT NOT NULL,
    at BIGINT NOT NULL,
    -- Orders the events without `seq`. SQLite has no such type and leaves it NULL.
    arrival BIGSERIAL
);
INSERT INTO order_events (seq, tenant_id, kind, previous, order_id, booking_id, show_id, from_stop,
    to_stop, zone, quantity, amount, currency, reserved_at, at)
SELECT * FROM old_order_events;
DROP TABLE old_order_events;
CREATE UNIQUE INDEX order_events_by_number ON order_events (seq);
CREATE INDEX order_events_unnumbered ON order_events (arrival) WHERE seq IS NULL;

-- The sums of the purged order events. A rebuild keeps them.
CREATE TABLE report_past_sales (
    tenant_id TEXT NOT NULL,
    starts_at BIGINT NOT NULL,
    show_id TEXT NOT NULL,
    currency TEXT NOT NULL,
    reservations BIGINT NOT NULL,
    converted BIGINT NOT NULL,
    bookings BIGINT NOT NULL,
    tickets BIGINT NOT NULL,
    sales BIGINT NOT NULL,
    cancelled_tickets BIGINT NOT NULL,
    cancelled_sales BIGINT NOT NULL,
    paid BIGINT NOT NULL,
    refunded BIGINT NOT NULL,
    PRIMARY KEY (tenant_id, starts_at, show_id, currency)
);

-- The finished legs of a trip that was cancelled, deleted, replaced or purged.
CREATE TABLE report_past_trips (
    -- SHOW.STARTS_AT
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    show_id TEXT NOT NULL,
    starts_at BIGINT NOT NULL,
    -- The departure of the last of these legs.
    listed_until BIGINT NOT NULL,
    -- JSON: the trip's entry in the report.
    figures TEXT NOT NULL
);
CREATE INDEX report_past_trips_by_show ON report_past_trips (show_id, starts_at);
CREATE INDEX report_past_trips_by_departure ON report_past_trips (tenant_id, listed_until);
CREATE INDEX report_past_trips_by_duration
    ON report_past_trips (tenant_id, (listed_until - starts_at));

-- The last booking that each purge has visited.
CREATE TABLE retention_cursors (
    name TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    expires_at BIGINT NOT NULL,
    booking_id TEXT NOT NULL
);

-- 1 once the purge has found a paid order, so that it does not visit the show again.
ALTER TABLE shows ADD COLUMN kept BIGINT NOT NULL DEFAULT 0;
CREATE INDEX shows_to_purge ON shows (kept, listed_until, id)
    WHERE trip_state = 'removed' AND kept = 0;

CREATE INDEX IF NOT EXISTS shows_by_tenant_departure ON shows (tenant_id, listed_until);
CREATE INDEX shows_by_duration ON shows (tenant_id, (listed_until - starts_at));
CREATE INDEX shows_with_open_trip ON shows (trip_id) WHERE trip_state IN ('open', 'unpriced');
CREATE INDEX shows_on_sale_by_event ON shows (event_id, trip_state) WHERE event_id IS NOT NULL;
CREATE INDEX bookings_confirmed ON bookings (show_id, id) WHERE status = 'confirmed';
CREATE INDEX sandbox_intents_by_age ON sandbox_intents (created_at);
