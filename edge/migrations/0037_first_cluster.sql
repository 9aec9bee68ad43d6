-- Every new cluster has the history 0, so only its uid tells it from the one that this database
-- describes. Empty until an edge has learned it.
ALTER TABLE cluster_history ADD COLUMN first_cluster_uid TEXT NOT NULL DEFAULT '';
