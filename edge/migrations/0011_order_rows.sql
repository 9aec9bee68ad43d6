-- Orders, tickets and refunds as rows. After this migration, the edge fills them in for the bookings
-- that have no `ride`, and moves the rows of `check_ins` into `tickets`.

-- A reservation gets its row at its first change, such as the start of a payment.
CREATE TABLE orders (
    -- Also the id of the first booking, whose organisation is the `tenant_id`.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    reference TEXT NOT NULL UNIQUE,
    user_id TEXT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX orders_by_user ON orders (user_id, created_at);

-- One place of one booking.
CREATE TABLE tickets (
    -- BOOKING.NUMBER
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    order_id TEXT NOT NULL,
    booking_id TEXT NOT NULL,
    show_id TEXT NOT NULL,
    holder_id TEXT NOT NULL,
    seat TEXT,
    zone TEXT NOT NULL,
    passenger TEXT NOT NULL,
    price BIGINT NOT NULL,
    -- 'valid', 'used' or 'void'.
    state TEXT NOT NULL,
    checked_in_at BIGINT,
    -- JSON: the inspector, the request and the departure time of the check-in.
    scan TEXT
);
CREATE INDEX tickets_by_order ON tickets (order_id);
CREATE INDEX tickets_by_show ON tickets (show_id, state);

CREATE TABLE refunds (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    order_id TEXT NOT NULL,
    payment_id TEXT NOT NULL,
    booking_id TEXT NOT NULL,
    quantity BIGINT NOT NULL,
    amount BIGINT NOT NULL,
    reason TEXT NOT NULL,
    -- 'due' or 'refunded'.
    state TEXT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX refunds_by_order ON refunds (order_id);

UPDATE payments SET tenant_id = (SELECT tenant_id FROM bookings WHERE id = payments.booking_id);

-- JSON: the trip's incarnation, title, stops and times. It replaces `former_stops`.
ALTER TABLE bookings ADD COLUMN ride TEXT;
-- The ride's start, from the booking's first change on.
ALTER TABLE bookings ADD COLUMN starts_at BIGINT;
CREATE INDEX bookings_without_ride ON bookings (id) WHERE ride IS NULL;

-- Swaps between vehicles with the same layout.
ALTER TABLE shows ADD COLUMN swaps BIGINT NOT NULL DEFAULT 0;
CREATE INDEX shows_by_last_departure ON shows (listed_until);

DROP TABLE cancellation_notices;
UPDATE jobs SET kind = 'follow_booking',
    payload = '{"booking":"' || subject || '","ended_at_ms":' || CAST(run_at AS TEXT) || '}'
WHERE kind = 'end_booking';

-- Voids the tickets whose places were cancelled or transferred under an earlier release.
INSERT INTO jobs (id, tenant_id, kind, subject, run_at)
SELECT 'follow_show.' || id, tenant_id, 'follow_show', id, 0 FROM shows
WHERE trip_state IN ('open', 'unpriced')
    AND EXISTS (SELECT 1 FROM bookings WHERE show_id = shows.id AND status = 'confirmed');
