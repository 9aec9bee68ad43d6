-- The ledger, the terms of tickets, and limits and links of guests. After this migration, the edge
-- opens the ledger of each order whose version is 0.

-- PostgreSQL refuses to update or delete in a published table that has no primary key. These lines
-- come first, so that the rest of this migration also runs under a publication. SQLite cannot add
-- a key without copying the table, and needs none.
-- PostgreSQL only: ALTER TABLE catalog_clock ADD PRIMARY KEY (tenant_id);
-- PostgreSQL only: ALTER TABLE order_events ADD PRIMARY KEY (arrival);

-- Rows are only ever added. An account is BOOKING.KIND, or the id of a ticket.
CREATE TABLE ledger_entries (
    order_id TEXT NOT NULL,
    -- Counts the order's entries from 1.
    number BIGINT NOT NULL,
    -- The seller of both accounts.
    tenant_id TEXT NOT NULL,
    payment_id TEXT NOT NULL,
    source TEXT NOT NULL,
    target TEXT NOT NULL,
    amount BIGINT NOT NULL,
    created_at BIGINT NOT NULL,
    PRIMARY KEY (order_id, number)
);

ALTER TABLE orders ADD COLUMN status TEXT NOT NULL DEFAULT 'reserved';
-- Each change of the order adds 1.
ALTER TABLE orders ADD COLUMN version BIGINT NOT NULL DEFAULT 0;
CREATE INDEX orders_without_ledger ON orders (id) WHERE version = 0;

ALTER TABLE tickets ADD COLUMN single_price BIGINT;
ALTER TABLE tickets ADD COLUMN extra_fee BIGINT NOT NULL DEFAULT 0;
ALTER TABLE bookings ADD COLUMN wheelchair BIGINT NOT NULL DEFAULT 0;

-- An earlier edge that was frozen during this migration then fails on every payment, instead of
-- moving money without the ledger until it notices the new schema.
ALTER TABLE payments RENAME COLUMN refund_errors TO refund_key_errors;
ALTER TABLE payments ADD COLUMN redirect_url TEXT;
ALTER TABLE payments ADD COLUMN goodwill_due BIGINT NOT NULL DEFAULT 0;
UPDATE payments SET goodwill_due = (
    SELECT COALESCE(SUM(amount), 0) FROM refunds
    WHERE order_id = payments.booking_id AND payment_id = payments.id AND kind = 'goodwill'
        AND state <> 'withheld')
WHERE refund_due > 0;
DROP INDEX payments_owing_cash;
CREATE INDEX payments_owing_at_counter ON payments (tenant_id, created_at)
    WHERE method IN ('cash', 'terminal') AND refunded_amount < refund_due;

-- The parts of the sales figures that are exchanges.
ALTER TABLE report_sales ADD COLUMN exchanges_started BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_sales ADD COLUMN exchanges BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_sales ADD COLUMN tickets_exchanged_in BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_sales ADD COLUMN sales_exchanged_in BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_sales ADD COLUMN tickets_exchanged_out BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_sales ADD COLUMN sales_exchanged_out BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN exchanges_started BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN exchanges BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN tickets_exchanged_in BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN sales_exchanged_in BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN tickets_exchanged_out BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN sales_exchanged_out BIGINT NOT NULL DEFAULT 0;

-- The only order that a session from a guest's link can reach.
ALTER TABLE sessions ADD COLUMN order_id TEXT;
-- Earlier sessions do not record a link. They end where another order's address was corrected;
-- the links still work.
UPDATE sessions SET revoked_at = access_expires_at
WHERE revoked_at IS NULL AND user_id LIKE 'guest.%' AND user_id IN (
    SELECT o.user_id FROM order_contacts c JOIN orders o ON o.id = c.order_id
    WHERE EXISTS (SELECT 1 FROM bookings b
        WHERE b.user_id = o.user_id AND COALESCE(b.journey_id, b.id) <> o.id));

-- 1 for a guest that checked out online. Those with one address count as one buyer.
ALTER TABLE users ADD COLUMN shares_limits BIGINT NOT NULL DEFAULT 0;
-- The id of such a guest ends in a UUID of version 7, and that of a counter's customer in version 8.
UPDATE users SET shares_limits = 1
WHERE id LIKE 'guest.%.________-____-7___-____-____________';

-- The tickets that one buyer may have for all shows of an event. Its shows have a copy.
ALTER TABLE events ADD COLUMN max_total_per_user BIGINT;
ALTER TABLE shows ADD COLUMN max_total_per_user BIGINT;
