-- Whether the shop is live, a test or a drill. Empty until an edge has recorded it.
ALTER TABLE cluster_history ADD COLUMN mode TEXT NOT NULL DEFAULT '';

-- A counter that grows with the changes of orders, and when it last did. The cluster has a copy.
ALTER TABLE cluster_history ADD COLUMN counter BIGINT NOT NULL DEFAULT 0;
ALTER TABLE cluster_history ADD COLUMN counted_at BIGINT NOT NULL DEFAULT 0;
UPDATE cluster_history SET counter = 1, counted_at = (SELECT MAX(created_at) FROM payments)
WHERE EXISTS (SELECT 1 FROM payments);

-- 1 from when an edge finds that the database has lost changes, until staff have reconciled it.
ALTER TABLE cluster_history ADD COLUMN behind BIGINT NOT NULL DEFAULT 0;
