-- Bundles, split seats and seasons.

-- The id of the booking's hold in the cluster, if that is not simply its own. All parts of a bundle
-- have the id of their order.
ALTER TABLE bookings ADD COLUMN hold_id TEXT;
CREATE INDEX bookings_by_hold ON bookings (hold_id, show_id) WHERE hold_id IS NOT NULL;

-- JSON: where the party changes seats.
ALTER TABLE bookings ADD COLUMN seat_changes TEXT NOT NULL DEFAULT '[]';

-- Set for each date of a season ticket. It outlasts the season.
ALTER TABLE bookings ADD COLUMN season_title TEXT;

CREATE TABLE seasons (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    title TEXT NOT NULL,
    currency TEXT NOT NULL,
    -- JSON: the shows in the order of their start, and the price of each zone.
    terms TEXT NOT NULL,
    -- When its last show starts.
    listed_until BIGINT NOT NULL
);
CREATE INDEX seasons_by_tenant ON seasons (tenant_id, listed_until);
CREATE INDEX seasons_by_end ON seasons (listed_until);
