ALTER TABLE shows ADD COLUMN admit_per_minute BIGINT;
ALTER TABLE shows ADD COLUMN auto_per_minute BIGINT;
-- Until when the waiting room has switched itself on.
ALTER TABLE shows ADD COLUMN auto_until BIGINT;

-- The time, in Unix microseconds, up to which admissions have used the show's rate.
ALTER TABLE queues ADD COLUMN paced_until_us BIGINT NOT NULL DEFAULT 0;

-- 1 once the pass is known to have led to a reservation.
ALTER TABLE queue_entries ADD COLUMN used BIGINT NOT NULL DEFAULT 0;
CREATE INDEX queue_unused_passes ON queue_entries (show_id, used, expires_at)
    WHERE expires_at IS NOT NULL;
DROP INDEX queue_passes;

-- The requests that all processes have counted for a show since the start of its latest window.
CREATE TABLE queue_loads (
    show_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    started_at BIGINT NOT NULL,
    requests BIGINT NOT NULL
);
