-- Journeys, fares, partial refunds, the order event log, rules, fraud checks, queued reservations.

-- The id of the journey's first booking; NULL for a single booking. Payments refer to that id.
ALTER TABLE bookings ADD COLUMN journey_id TEXT;
CREATE INDEX bookings_by_journey ON bookings (journey_id) WHERE journey_id IS NOT NULL;
-- JSON: the tickets' passenger types and prices, in seat order.
ALTER TABLE bookings ADD COLUMN fares TEXT NOT NULL DEFAULT '[]';
-- 'refunding' or 'refunded' for a booking that ended after it was paid.
ALTER TABLE bookings ADD COLUMN refund_status TEXT;
ALTER TABLE bookings ADD COLUMN end_reason TEXT;

-- How much of the payment is to be refunded in total, and how much of that has been.
ALTER TABLE payments ADD COLUMN refund_due BIGINT NOT NULL DEFAULT 0;
ALTER TABLE payments ADD COLUMN refunded_amount BIGINT NOT NULL DEFAULT 0;
UPDATE payments SET refund_due = amount WHERE status IN ('refunding', 'refunded');
UPDATE payments SET refunded_amount = amount WHERE status = 'refunded';

ALTER TABLE sandbox_intents ADD COLUMN refunded_amount BIGINT NOT NULL DEFAULT 0;
UPDATE sandbox_intents SET refunded_amount = amount, status = 'captured' WHERE status = 'refunded';

-- A transaction that draws numbers holds the row's lock, so numbers commit in order, without gaps.
CREATE TABLE counters (
    name TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    last_number BIGINT NOT NULL DEFAULT 0
);
INSERT INTO counters (name) VALUES ('order_events'), ('reservation_requests');

-- Append-only. One row per booking and event.
CREATE TABLE order_events (
    seq BIGINT PRIMARY KEY,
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
    at BIGINT NOT NULL
);

CREATE TABLE rule_sets (
    tenant_id TEXT NOT NULL,
    -- 'pricing' or 'fraud'.
    kind TEXT NOT NULL,
    version BIGINT NOT NULL,
    document TEXT NOT NULL,
    PRIMARY KEY (tenant_id, kind)
);

-- One organisation's verdict on its part of a paid order.
CREATE TABLE risk_checks (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    order_id TEXT NOT NULL REFERENCES bookings (id),
    status TEXT NOT NULL,
    -- JSON: the rules that matched, and the values that they saw.
    reasons TEXT NOT NULL,
    facts TEXT NOT NULL,
    created_at BIGINT NOT NULL,
    due_at BIGINT NOT NULL,
    decided_at BIGINT,
    UNIQUE (order_id, tenant_id)
);
CREATE INDEX risk_checks_by_status ON risk_checks (tenant_id, status, created_at);

CREATE TABLE reservation_requests (
    -- Also the id of the order.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    seq BIGINT NOT NULL,
    user_id TEXT NOT NULL REFERENCES users (id),
    -- JSON: what to reserve.
    items TEXT NOT NULL,
    status TEXT NOT NULL DEFAULT 'queued',
    -- When the request is due; while it runs, when its lease ends.
    run_at BIGINT NOT NULL,
    -- JSON: the refusal.
    error TEXT,
    created_at BIGINT NOT NULL
);
CREATE INDEX reservation_requests_queued ON reservation_requests (seq) WHERE status = 'queued';
