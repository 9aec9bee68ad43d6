-- A vehicle or a hall has one trip at a time, and every trip has a time zone that was chosen.

-- The time for which a request is giving a trip a vehicle or a hall. The row covers the request's
-- calls to the cluster, after which the show has that time.
CREATE TABLE facility_claims (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    -- A vehicle or a hall.
    facility_id TEXT NOT NULL,
    show_id TEXT NOT NULL,
    schedule_id TEXT,
    title TEXT NOT NULL,
    starts_at BIGINT NOT NULL,
    ends_at BIGINT NOT NULL,
    expires_at BIGINT NOT NULL
);
CREATE INDEX facility_claims_by_facility ON facility_claims (facility_id, expires_at);
CREATE INDEX facility_claims_by_expiry ON facility_claims (expires_at);

-- 1 once staff have moved the trip to a vehicle. That of an upload only supplies the layout.
ALTER TABLE shows ADD COLUMN has_own_vehicle BIGINT NOT NULL DEFAULT 0;

-- 0 while `time_zone` is only a fallback. Earlier releases used UTC for that.
ALTER TABLE organisations ADD COLUMN has_time_zone BIGINT NOT NULL DEFAULT 0;
UPDATE organisations SET has_time_zone = 1 WHERE time_zone NOT IN ('', 'UTC');

-- The organisation's time zone when the route was saved, if a stop has taken it as its own.
ALTER TABLE routes ADD COLUMN default_time_zone TEXT;
UPDATE routes SET default_time_zone = 'UTC' WHERE stops LIKE '%"time_zone":"UTC"%';
