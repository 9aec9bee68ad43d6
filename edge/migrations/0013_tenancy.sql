-- Set for the organisation behind an organizer's `/events`.
ALTER TABLE organisations ADD COLUMN organizer_id TEXT REFERENCES users (id);
ALTER TABLE organisations ADD COLUMN suspended_at BIGINT;
ALTER TABLE organisations ADD COLUMN suspension_reason TEXT;
CREATE UNIQUE INDEX organisations_by_organizer ON organisations (organizer_id);
CREATE INDEX organisations_by_creator ON organisations (created_by);
CREATE INDEX organisations_by_name ON organisations (name, id);
CREATE INDEX organisations_suspended ON organisations (id) WHERE suspended_at IS NOT NULL;
CREATE INDEX organisations_with_tenant ON organisations (id)
    WHERE organizer_id IS NULL OR cluster_token_id IS NOT NULL;
CREATE INDEX api_keys_by_tenant ON api_keys (tenant_id, id);

ALTER TABLE invitations ADD COLUMN emailed BIGINT NOT NULL DEFAULT 0;
CREATE INDEX invitations_by_email ON invitations (email_index);
CREATE INDEX invitations_by_inviter ON invitations (invited_by);
CREATE INDEX invitations_by_expiry ON invitations (expires_at);

-- Trips that are being opened, and that the cluster may not count yet.
CREATE TABLE trip_claims (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    trips BIGINT NOT NULL,
    -- The order of arrival within the organisation.
    sequence BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);
CREATE INDEX trip_claims_by_tenant ON trip_claims (tenant_id, sequence);

-- The edge fills in the name, time zone and plan from its configuration when it starts.
INSERT INTO organisations (id, name, time_zone, currency, plan, created_by, organizer_id, created_at)
SELECT 'u-' || SUBSTR(REPLACE(organizer_id, '-', ''), 15, 18), '', 'UTC', 'EUR', '', organizer_id,
    organizer_id, MIN(created_at)
FROM events WHERE tenant_id = 'default' GROUP BY organizer_id;

INSERT INTO staff (tenant_id, user_id, role, created_at)
SELECT o.id, u.id, 'owner', o.created_at FROM organisations o JOIN users u ON u.id = o.organizer_id
WHERE u.login <> 'erased:' || u.id;

UPDATE events SET tenant_id = (SELECT id FROM organisations WHERE organizer_id = events.organizer_id)
WHERE tenant_id = 'default';

UPDATE shows SET tenant_id = e.tenant_id FROM events e JOIN organisations o ON o.id = e.tenant_id
WHERE e.id = shows.event_id AND shows.tenant_id = 'default' AND o.organizer_id IS NOT NULL;

-- Audit entries stay in the shop's log, because they are part of its hash chain.
UPDATE bookings SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = bookings.show_id AND bookings.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE check_ins SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = check_ins.show_id AND check_ins.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE order_events SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = order_events.show_id AND order_events.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE queues SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = queues.show_id AND queues.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE queue_entries SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = queue_entries.show_id AND queue_entries.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE report_sales SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = report_sales.show_id AND report_sales.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE waitlist_entries SET tenant_id = p.tenant_id FROM shows p
WHERE p.id = waitlist_entries.show_id AND waitlist_entries.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE report_bookings SET tenant_id = p.tenant_id FROM shows p
WHERE p.trip_id = report_bookings.trip_id AND report_bookings.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE report_trips SET tenant_id = p.tenant_id FROM shows p
WHERE p.trip_id = report_trips.trip_id AND report_trips.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE payments SET tenant_id = p.tenant_id FROM bookings p
WHERE p.id = payments.booking_id AND payments.tenant_id = 'default'
    AND p.tenant_id <> 'default';
UPDATE deliveries SET tenant_id = p.tenant_id FROM bookings p
WHERE p.id = deliveries.booking_id AND deliveries.tenant_id = 'default'
    AND p.tenant_id <> 'default';

-- An order has one check per organisation. It moves once no part of the order is the shop's own.
UPDATE risk_checks SET tenant_id = (
    SELECT MIN(b.tenant_id) FROM bookings b JOIN organisations o ON o.id = b.tenant_id
    WHERE (b.id = order_id OR b.journey_id = order_id) AND o.organizer_id IS NOT NULL)
WHERE tenant_id = 'default'
    AND order_id IN (SELECT COALESCE(b.journey_id, b.id) FROM bookings b
        JOIN organisations o ON o.id = b.tenant_id WHERE o.organizer_id IS NOT NULL)
    AND NOT EXISTS (SELECT 1 FROM bookings b
        WHERE (b.id = order_id OR b.journey_id = order_id) AND b.tenant_id = 'default');

CREATE INDEX events_by_tenant ON events (tenant_id, id) WHERE status <> 'cancelled';
CREATE INDEX events_by_organizer ON events (organizer_id);

-- 1 while the show's organisation is suspended.
ALTER TABLE shows ADD COLUMN suspended BIGINT NOT NULL DEFAULT 0;
CREATE INDEX shows_suspended ON shows (tenant_id, suspended) WHERE suspended = 1;

INSERT INTO jobs (id, kind, subject, run_at)
SELECT DISTINCT 'redeliver.' || sink, 'redeliver', sink, 0 FROM dead_letters WHERE state = 'queued';
ALTER TABLE dead_letters DROP COLUMN leased_until;
