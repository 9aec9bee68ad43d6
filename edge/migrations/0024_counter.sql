-- Payments without a provider, the counter's cash entries, and guests.

-- 'online', 'cash', 'complimentary' or 'free'.
ALTER TABLE payments ADD COLUMN method TEXT NOT NULL DEFAULT 'online';
CREATE INDEX payments_owing_cash ON payments (tenant_id, created_at)
    WHERE method = 'cash' AND refunded_amount < refund_due;

-- What a staff member has taken, given away or paid back.
CREATE TABLE counter_entries (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    -- YYYY-MM-DD in the organisation's time zone, so that a later change of it moves no total.
    day TEXT NOT NULL,
    staff_id TEXT NOT NULL,
    order_id TEXT NOT NULL,
    -- 'sale', 'complimentary' or 'payout'.
    kind TEXT NOT NULL,
    tickets BIGINT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX counter_entries_by_day ON counter_entries (tenant_id, day);
CREATE INDEX counter_entries_by_staff ON counter_entries (staff_id, day);

-- When a guest's details are erased unless the guest has paid for an order.
ALTER TABLE users ADD COLUMN guest_expires_at BIGINT;
CREATE INDEX users_by_guest_expiry ON users (guest_expires_at) WHERE guest_expires_at IS NOT NULL;
