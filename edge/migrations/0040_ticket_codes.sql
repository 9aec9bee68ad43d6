-- Codes that can be replaced, what offline gates must know, keys for gates, and corrected accounts.

-- Codes with a lower version are refused. It is 0, or the time of the latest replacement.
ALTER TABLE tickets ADD COLUMN code_version BIGINT NOT NULL DEFAULT 0;

-- How a booking's tickets have changed since their codes were issued.
CREATE TABLE ticket_changes (
    booking_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    -- JSON.
    changes TEXT NOT NULL,
    -- When the last of its codes expires.
    keep_until BIGINT NOT NULL
);
CREATE INDEX ticket_changes_by_expiry ON ticket_changes (keep_until);

-- 1 until the edge has added the key's tickets that are void already to `ticket_changes`.
ALTER TABLE ticket_keys ADD COLUMN has_unlisted_voids BIGINT NOT NULL DEFAULT 0;
UPDATE ticket_keys SET has_unlisted_voids = 1;

-- 1 for a key that may check tickets in. Gates had no scope of their own, so they have these keys.
ALTER TABLE api_keys ADD COLUMN checks_in BIGINT NOT NULL DEFAULT 0;
UPDATE api_keys SET checks_in = 1 WHERE scope IN ('book', 'manage');

-- When staff entered `email` for the user, who need not have verified it.
ALTER TABLE users ADD COLUMN email_vouched_at BIGINT;
