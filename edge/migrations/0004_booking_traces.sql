-- The W3C trace context of a sampled reservation. Its payment and jobs continue that trace.
ALTER TABLE bookings ADD COLUMN traceparent TEXT;
