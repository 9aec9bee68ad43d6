-- The cart of a picker token.

-- JSON: the id, hold, seat and ticket type of each place. Written with `holds`.
ALTER TABLE picker_tokens ADD COLUMN places TEXT NOT NULL DEFAULT '[]';
ALTER TABLE picker_tokens ADD COLUMN cart_version BIGINT NOT NULL DEFAULT 1;
-- A hash of the places and prices of that version. Empty for an empty cart.
ALTER TABLE picker_tokens ADD COLUMN cart_digest TEXT NOT NULL DEFAULT '';
-- JSON: for each trip, the version of the seat map from which the zones and labels were read.
ALTER TABLE picker_tokens ADD COLUMN trip_versions TEXT NOT NULL DEFAULT '[]';
-- The version that checkout has frozen, or NULL while the cart is open.
ALTER TABLE picker_tokens ADD COLUMN checkout_version BIGINT;
-- Counts the renewals of an ended token. Secrets of earlier generations are invalid.
ALTER TABLE picker_tokens ADD COLUMN generation BIGINT NOT NULL DEFAULT 0;
