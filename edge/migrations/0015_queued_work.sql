-- Queued reservations and waitlist checks run as jobs. Queues belong to one incarnation of a trip.

ALTER TABLE reservation_requests ADD COLUMN attempts BIGINT NOT NULL DEFAULT 0;
-- JSON: the incarnation of each trip.
ALTER TABLE reservation_requests ADD COLUMN incarnations TEXT NOT NULL DEFAULT '[]';
UPDATE reservation_requests SET attempts = 1, run_at = 0 WHERE status = 'queued' AND run_at > 0;
DROP INDEX reservation_requests_queued;
CREATE INDEX reservation_requests_queued ON reservation_requests (tenant_id, seq, run_at)
    WHERE status = 'queued';
CREATE INDEX reservation_requests_by_user ON reservation_requests (user_id, status);
CREATE INDEX reservation_requests_by_age ON reservation_requests (created_at);
INSERT INTO jobs (id, tenant_id, kind, subject, run_at)
SELECT 'place_reservations.' || tenant_id, tenant_id, 'place_reservations', tenant_id, 0
FROM reservation_requests WHERE status = 'queued' GROUP BY tenant_id;

ALTER TABLE waitlist_entries ADD COLUMN incarnation BIGINT;
-- JSON: the title, stops and times at joining.
ALTER TABLE waitlist_entries ADD COLUMN ride TEXT;
ALTER TABLE waitlist_entries ADD COLUMN end_reason TEXT;
-- Incremented when the entry needs another check.
ALTER TABLE waitlist_entries ADD COLUMN revision BIGINT NOT NULL DEFAULT 0;
DROP INDEX waitlist_entries_by_show;
CREATE INDEX waitlist_entries_by_show ON waitlist_entries (show_id, check_at);
CREATE INDEX waitlist_entries_settled ON waitlist_entries (check_at, ended_at);
DROP INDEX waitlist_entries_by_check;

ALTER TABLE queues ADD COLUMN incarnation BIGINT;
CREATE INDEX queues_waiting ON queues (show_id) WHERE last_ticket > admitted_through;
CREATE INDEX queue_entries_by_user ON queue_entries (user_id);

-- PostgreSQL refuses JSON with an escaped NUL, which an old stop name can contain.
UPDATE waitlist_entries SET incarnation = (
    SELECT CAST(json(REPLACE(terms, 'u0000', 'u0020')) ->> 'incarnation' AS BIGINT)
    FROM shows WHERE shows.id = show_id);
UPDATE queues SET (tenant_id, incarnation) = (
    SELECT tenant_id, CAST(json(REPLACE(terms, 'u0000', 'u0020')) ->> 'incarnation' AS BIGINT)
    FROM shows WHERE id = show_id);
UPDATE queue_entries SET tenant_id = (SELECT tenant_id FROM shows WHERE id = show_id);

CREATE INDEX risk_checks_flagged ON risk_checks (tenant_id, created_at) WHERE status <> 'allowed';
CREATE INDEX risk_checks_by_age ON risk_checks (created_at);
