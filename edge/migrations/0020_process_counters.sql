-- Each process counts usage in its own rows, so that an organisation's sales share no lock.
-- SQLite cannot change a primary key, so the table is copied.
ALTER TABLE usage_counters RENAME TO old_usage_counters;
CREATE TABLE usage_counters (
    tenant_id TEXT NOT NULL,
    -- YYYY-MM, in UTC.
    month TEXT NOT NULL,
    meter TEXT NOT NULL,
    amount BIGINT NOT NULL,
    process BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY (tenant_id, month, meter, process)
);
INSERT INTO usage_counters (tenant_id, month, meter, amount) SELECT * FROM old_usage_counters;
DROP TABLE old_usage_counters;

-- Release 88ac380 draws from this counter whenever it changes an order. Without it, a process that
-- was frozen during the upgrade fails instead of confirming bookings without tickets.
UPDATE counters SET name = 'order_event_numbers' WHERE name = 'order_events';

-- What a request with an Idempotency-Key has created, in case its response was not stored.
CREATE TABLE created_records (
    -- A hash of the key and the request.
    request TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    record_id TEXT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX created_records_by_age ON created_records (created_at);
