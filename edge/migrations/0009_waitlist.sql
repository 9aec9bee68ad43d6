-- The shop's side of the waitlist. The cluster keeps the order and makes the offers.
CREATE TABLE waitlist_entries (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    user_id TEXT NOT NULL REFERENCES users (id),
    show_id TEXT NOT NULL REFERENCES shows (id),
    -- The id of the entry in the cluster, of its offer and of the booking.
    hold_id TEXT NOT NULL UNIQUE,
    party TEXT NOT NULL,
    quantity BIGINT NOT NULL,
    status TEXT NOT NULL,
    -- When to compare the row with the cluster. NULL once it is settled.
    check_at BIGINT,
    created_at BIGINT NOT NULL,
    ended_at BIGINT
);
CREATE UNIQUE INDEX waitlist_entries_open ON waitlist_entries (user_id, show_id)
    WHERE ended_at IS NULL;
CREATE INDEX waitlist_entries_by_user ON waitlist_entries (user_id, created_at);
CREATE INDEX waitlist_entries_by_show ON waitlist_entries (tenant_id, show_id, created_at);
CREATE INDEX waitlist_entries_by_check ON waitlist_entries (check_at);
