-- Typed payloads, renewable leases, and one queue per organisation.

-- JSON. NULL if the subject is the whole payload.
ALTER TABLE jobs ADD COLUMN payload TEXT;
-- Identifies the running attempt.
ALTER TABLE jobs ADD COLUMN lease TEXT;
-- Set if the job was enqueued again while it ran.
ALTER TABLE jobs ADD COLUMN rerun_at BIGINT;
CREATE INDEX jobs_by_tenant ON jobs (kind, state, tenant_id, run_at);
