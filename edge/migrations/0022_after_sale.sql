-- Refund policies, returns with a fee, exchanges and goodwill refunds.

CREATE TABLE refund_policies (
    -- An event or a schedule.
    owner_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    -- JSON.
    policy TEXT NOT NULL
);

-- Copies of the policy. NULL is a full refund until the start.
ALTER TABLE shows ADD COLUMN refund_policy TEXT;
ALTER TABLE bookings ADD COLUMN refund_policy TEXT;

-- JSON: the tickets that the booking replaces, and how the difference is settled.
ALTER TABLE bookings ADD COLUMN exchange TEXT;

-- 'places', 'exchange' or 'goodwill'.
ALTER TABLE refunds ADD COLUMN kind TEXT NOT NULL DEFAULT 'places';
-- The parts of the places' price that are not in `amount`.
ALTER TABLE refunds ADD COLUMN fee BIGINT NOT NULL DEFAULT 0;
ALTER TABLE refunds ADD COLUMN credit BIGINT NOT NULL DEFAULT 0;
ALTER TABLE refunds ADD COLUMN goodwill_offset BIGINT NOT NULL DEFAULT 0;
