-- Renamed zones of halls.

-- JSON: for each zone of `zones`, a lasting id and the name that shows get. A zone without an entry
-- has its name in the file as both.
ALTER TABLE halls ADD COLUMN zone_names TEXT NOT NULL DEFAULT '[]';
-- The same for all zones of the show's hall, when the show got its layout.
ALTER TABLE shows ADD COLUMN hall_zones TEXT;
