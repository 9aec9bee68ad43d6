-- Notifications with their own values, tickets, check-ins and the projections behind the reports.

-- Encrypted JSON: what a job of the kind 'send_email' or 'send_sms' delivers.
ALTER TABLE jobs ADD COLUMN message TEXT;
ALTER TABLE deliveries ADD COLUMN user_id TEXT;
CREATE INDEX deliveries_by_user ON deliveries (user_id);
-- Rows from before this migration are not encrypted yet.
UPDATE deliveries SET user_id = COALESCE(
    (SELECT user_id FROM bookings WHERE id = deliveries.booking_id),
    (SELECT id FROM users WHERE login = deliveries.recipient));
-- The keyed hash of the address, for a message that was not sent to an account.
ALTER TABLE deliveries ADD COLUMN email_index TEXT;
CREATE INDEX deliveries_by_email ON deliveries (email_index) WHERE email_index IS NOT NULL;

-- The newest key signs, and all of them verify.
CREATE TABLE ticket_keys (
    generation BIGINT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    kid TEXT NOT NULL UNIQUE,
    -- Encrypted.
    pkcs8_hex TEXT NOT NULL
);

CREATE TABLE check_ins (
    -- BOOKING.NUMBER, so that a ticket is admitted once.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    booking_id TEXT NOT NULL REFERENCES bookings (id),
    show_id TEXT NOT NULL,
    admits BIGINT NOT NULL,
    -- A user or an API key.
    inspector_id TEXT NOT NULL,
    -- Derived from the Idempotency-Key, to tell a retry from a second use.
    request_id TEXT,
    checked_in_at BIGINT NOT NULL
);
CREATE INDEX check_ins_by_booking ON check_ins (booking_id);
CREATE INDEX check_ins_by_show ON check_ins (show_id);

-- How far a projection has read its source. It moves in the transaction that applies the input.
CREATE TABLE report_cursors (
    -- 'orders', or 'shard N'.
    source TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    -- Incremented by every write, so that only one process applies an input.
    revision BIGINT NOT NULL DEFAULT 0,
    -- The last order event, or the next feed offset. NULL starts the projection again.
    position BIGINT,
    -- The time of the change before that offset, by which a restored cluster is recognised.
    last_change_at BIGINT
);

-- Order events, summed by quarter of an hour: every time zone's hours and days consist of these.
CREATE TABLE report_sales (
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

-- The cluster's bookings on trips that have a show, through whichever channel they were sold.
CREATE TABLE report_bookings (
    trip_id TEXT NOT NULL,
    hold_id TEXT NOT NULL,
    tenant_id TEXT NOT NULL,
    from_stop BIGINT NOT NULL,
    to_stop BIGINT NOT NULL,
    places BIGINT NOT NULL,
    PRIMARY KEY (trip_id, hold_id)
);

-- Trips for which replaying the feed is not the whole answer.
CREATE TABLE report_trips (
    trip_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    shard BIGINT NOT NULL,
    -- 'stale': the bookings must be listed again. 'listed': they were, at `version`.
    -- 'withdrawn': the trip was cancelled or deleted.
    state TEXT NOT NULL,
    version BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX report_trips_stale ON report_trips (shard) WHERE state = 'stale';
