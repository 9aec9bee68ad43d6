-- Webhook messages that ran out of retries.
CREATE TABLE dead_letters (
    sink TEXT NOT NULL,
    id TEXT NOT NULL,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    shard BIGINT NOT NULL,
    feed_offset BIGINT NOT NULL,
    trip_id TEXT NOT NULL,
    kind TEXT NOT NULL,
    body TEXT NOT NULL,
    -- 'dead', or 'queued' for redelivery.
    state TEXT NOT NULL DEFAULT 'dead',
    leased_until BIGINT NOT NULL DEFAULT 0,
    error TEXT NOT NULL,
    failed_at BIGINT NOT NULL,
    PRIMARY KEY (sink, id)
);
CREATE INDEX dead_letters_in_order ON dead_letters (sink, state, shard, feed_offset);
