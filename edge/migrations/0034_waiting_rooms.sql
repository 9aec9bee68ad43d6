-- A waiting room can also stand in front of a trip's picker tokens. `show_id` is then the room's own
-- id and `user_id` a keyed hash of the buyer id, so both lose their foreign keys.

CREATE TABLE former_queues AS SELECT * FROM queues;
CREATE TABLE former_queue_entries AS SELECT * FROM queue_entries;
DROP TABLE queue_entries;
DROP TABLE queues;

CREATE TABLE queues (
    show_id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    last_ticket BIGINT NOT NULL,
    admitted_through BIGINT NOT NULL DEFAULT 0,
    status TEXT NOT NULL DEFAULT 'waiting',
    incarnation BIGINT,
    paced_until_us BIGINT NOT NULL DEFAULT 0,
    -- Both are NULL for the room of a show.
    trip_id TEXT UNIQUE,
    admit_per_minute BIGINT
);
CREATE INDEX queues_waiting ON queues (show_id) WHERE last_ticket > admitted_through;

CREATE TABLE queue_entries (
    show_id TEXT NOT NULL,
    user_id TEXT NOT NULL,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    ticket BIGINT NOT NULL,
    quantity BIGINT NOT NULL,
    admitted_at BIGINT,
    expires_at BIGINT,
    used BIGINT NOT NULL DEFAULT 0,
    -- The token that has used up this position.
    picker_token_id TEXT,
    PRIMARY KEY (user_id, show_id),
    UNIQUE (show_id, ticket)
);
CREATE INDEX queue_unused_passes ON queue_entries (show_id, used, expires_at)
WHERE expires_at IS NOT NULL;

INSERT INTO queues
    (show_id, tenant_id, last_ticket, admitted_through, status, incarnation, paced_until_us)
SELECT show_id, tenant_id, last_ticket, admitted_through, status, incarnation, paced_until_us
FROM former_queues;
INSERT INTO queue_entries
    (show_id, user_id, tenant_id, ticket, quantity, admitted_at, expires_at, used)
SELECT show_id, user_id, tenant_id, ticket, quantity, admitted_at, expires_at, used
FROM former_queue_entries;
DROP TABLE former_queue_entries;
DROP TABLE former_queues;
