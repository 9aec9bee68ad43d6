-- Order search, passengers' names, corrected addresses, reminders and sinks for order events.

-- These indexes are partial, so that a reservation writes to none of them.
CREATE INDEX bookings_ordered ON bookings (tenant_id, created_at, id) WHERE payment_id IS NOT NULL;
CREATE INDEX order_events_by_order ON order_events (order_id) WHERE kind <> 'reserved';
CREATE INDEX deliveries_by_booking ON deliveries (booking_id) WHERE booking_id IS NOT NULL;

-- The latest start that the last reminder covers. A ride postponed beyond it gets another.
ALTER TABLE bookings ADD COLUMN reminded_until BIGINT NOT NULL DEFAULT 0;
CREATE INDEX bookings_to_remind ON bookings (starts_at)
    WHERE status = 'confirmed' AND starts_at > reminded_until;

-- A ticket without a row is in its buyer's name.
CREATE TABLE ticket_names (
    -- The ticket's id. The row can exist before the ticket is issued.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    booking_id TEXT NOT NULL REFERENCES bookings (id) ON DELETE CASCADE,
    -- Encrypted.
    name TEXT NOT NULL
);
CREATE INDEX ticket_names_by_booking ON ticket_names (booking_id);

-- Where one organisation's e-mails about an order go, instead of to the buyer's account.
CREATE TABLE order_contacts (
    -- ORDER.TENANT
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    order_id TEXT NOT NULL REFERENCES orders (id) ON DELETE CASCADE,
    -- Encrypted, and its keyed hash.
    email TEXT NOT NULL,
    email_index TEXT NOT NULL
);
CREATE INDEX order_contacts_by_order ON order_contacts (order_id);
CREATE INDEX order_contacts_by_email ON order_contacts (email_index);

-- The progress of each sink that sends order events.
CREATE TABLE sink_cursors (
    sink TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    -- The last event that was delivered, and the last that existed when the lease was renewed.
    position BIGINT NOT NULL,
    end_position BIGINT NOT NULL,
    lease TEXT NOT NULL,
    lease_until BIGINT NOT NULL
);
