-- Tokens with which a buyer's browser holds places. The secret is derived, and not stored.

CREATE TABLE picker_tokens (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    api_key_id TEXT NOT NULL,
    -- Sealed JSON: the buyer, trips, limit and prices.
    terms TEXT NOT NULL,
    expires_at BIGINT NOT NULL,
    ended BIGINT NOT NULL DEFAULT 0,
    -- JSON: the trip and id of every hold that may be live. Written before a hold is requested.
    holds TEXT NOT NULL DEFAULT '[]',
    -- JSON: the key and fingerprint of the latest successful changes.
    applied TEXT NOT NULL DEFAULT '[]',
    -- Counts the locks and the end.
    revision BIGINT NOT NULL DEFAULT 0,
    -- The fingerprint of the change that may be running in the cluster.
    locked_by TEXT,
    locked_until BIGINT NOT NULL DEFAULT 0
);
CREATE INDEX picker_tokens_by_expiry ON picker_tokens (expires_at);
