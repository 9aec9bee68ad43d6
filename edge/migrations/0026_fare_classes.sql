-- Fare classes. Their limits are in the cluster.

-- JSON: the price of each class, by name.
ALTER TABLE shows ADD COLUMN class_prices TEXT NOT NULL DEFAULT '{}';

-- JSON: the classes that the show has taken from its schedule, by name.
ALTER TABLE shows ADD COLUMN schedule_classes TEXT NOT NULL DEFAULT '{}';

-- The class that the cluster counts the places against.
ALTER TABLE bookings ADD COLUMN fare_class TEXT;
