-- Codes that can be replaced, what offline gates must know, keys for gates, and corrected accounts.

-- Codes with a lower version are refused. It is 0, or the time of the latest replacement.
ALTER TABLE tickets ADD COLUMN code_version BIGINT NOT NULL DEFAULT 0;

-- How a booking's tickets have changed since their codes were issued.
CREATE TABLE ticket_changes (
    booking_id TEXT PRIMARY KEY,
    -- JSON.
    changes TEXT NOT NULL,
    -- When the last of its codes expires.
    keep_until BIGINT NOT NULL
);
CREATE INDEX ticket_changes_by_expiry ON ticket_changes (keep_until);

-- The tickets that are void already. Their codes are taken to expire within 30 days (2592000000) of
-- the trip's last departure, or else in the year 9999.
INSERT INTO ticket_changes (booking_id, changes, keep_until)
SELECT id, changes, keep_until FROM (
    SELECT b.id,
        CASE WHEN s.listed_until < 253400000000000 THEN s.listed_until + 2592000000
            ELSE 253400000000000 END AS keep_until,
        CASE WHEN b.status = 'confirmed' THEN (
                SELECT '{"void":[' || string_agg(SUBSTR(t.id, LENGTH(t.booking_id) + 2), ',') || ']}'
                FROM tickets t WHERE t.order_id = COALESCE(b.journey_id, b.id)
                    AND t.booking_id = b.id AND t.state = 'void')
            WHEN b.payment_id IS NOT NULL OR b.journey_id IS NOT NULL THEN '{"ended":true}'
        END AS changes
    FROM bookings b JOIN shows s ON s.id = b.show_id
    WHERE b.status IN ('confirmed', 'cancelled', 'expired') AND (s.listed_until IS NULL
        OR s.listed_until > (SELECT MAX(created_at) FROM bookings) - 2592000000)
) AS found WHERE changes IS NOT NULL;

-- 1 for a key that may check tickets in. Gates had no scope of their own, so they have these keys.
ALTER TABLE api_keys ADD COLUMN checks_in BIGINT NOT NULL DEFAULT 0;
UPDATE api_keys SET checks_in = 1 WHERE scope IN ('book', 'manage');

-- When staff entered `email` for the user, who need not have verified it.
ALTER TABLE users ADD COLUMN email_vouched_at BIGINT;

-- The keyed hash of an erased account's address, until the job has deleted the mail to it.
CREATE TABLE erased_addresses (
    user_id TEXT PRIMARY KEY,
    email_index TEXT NOT NULL,
    is_verified BIGINT NOT NULL
);
