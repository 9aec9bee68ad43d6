-- Seller details, fare tables, and the routes and local dates of shows.

-- JSON: what receipts say about the organisation.
ALTER TABLE organisations ADD COLUMN seller TEXT NOT NULL DEFAULT '{}';
ALTER TABLE organisations ADD COLUMN reply_to TEXT;
ALTER TABLE organisations ADD COLUMN guest_checkout BIGINT NOT NULL DEFAULT 0;

-- Replaced details, for the receipts of earlier orders.
CREATE TABLE former_sellers (
    tenant_id TEXT NOT NULL,
    valid_until BIGINT NOT NULL,
    seller TEXT NOT NULL,
    PRIMARY KEY (tenant_id, valid_until)
);

CREATE TABLE fare_tables (
    route_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    version BIGINT NOT NULL,
    currency TEXT NOT NULL,
    -- JSON: the id and name of each stop.
    stops TEXT NOT NULL,
    -- JSON.
    fares TEXT NOT NULL
);

ALTER TABLE shows ADD COLUMN route_id TEXT;
UPDATE shows SET route_id = (SELECT route_id FROM trip_schedules WHERE id = shows.schedule_id)
WHERE schedule_id IS NOT NULL;
CREATE INDEX shows_by_route ON shows (route_id, listed_until) WHERE route_id IS NOT NULL;

-- The date at the first stop, or '' if the show has no time or no time zone of its own. After this
-- migration, the edge fills it in and removes the accents from `search_text`.
ALTER TABLE shows ADD COLUMN starts_on TEXT;
CREATE INDEX shows_without_date ON shows (id) WHERE starts_on IS NULL;
