-- Tickets and reports.
-- Encrypted JSON: what a job of the kind 'send_email' or 'send_sms' delivers.
ALTER TABLE jobs ADD COLUMN message TEXT;
ALTER TABLE deliveries ADD COLUMN user_id TEXT;
CREATE INDEX deliveries_by_user ON deliveries (user_id);
