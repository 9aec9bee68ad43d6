-- Buyers change the places of an unpaid reservation.

-- JSON: the change in progress and the last one that was applied. Null if there was no attempt.
ALTER TABLE bookings ADD COLUMN amendments TEXT;
-- The places that a change in progress adds. The buyer's limits count them already.
ALTER TABLE bookings ADD COLUMN added_quantity BIGINT NOT NULL DEFAULT 0;
-- Corrects the quantity times the milliseconds held, for the time with another quantity.
ALTER TABLE bookings ADD COLUMN amended_seat_ms BIGINT NOT NULL DEFAULT 0;
