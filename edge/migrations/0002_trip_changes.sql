-- Shows and bookings follow changes to their trips.

-- 'open', 'unpriced', 'cancelled' or 'removed'. Only open trips are on sale.
ALTER TABLE shows ADD COLUMN trip_state TEXT NOT NULL DEFAULT 'open';
-- Incremented whenever the row is copied from the cluster.
ALTER TABLE shows ADD COLUMN revision BIGINT NOT NULL DEFAULT 0;

-- JSON: origin and destination, if the trip's stops changed after the hold had ended.
ALTER TABLE bookings ADD COLUMN former_stops TEXT;
CREATE INDEX bookings_by_show ON bookings (show_id);

-- How far the catalog has followed the change feed.
CREATE TABLE catalog_offsets (
    shard BIGINT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    next_offset BIGINT NOT NULL
);
