-- Organisations, their audit logs and the encryption of personal data. The `tenant_id` of a row
-- is the id of its organisation, or 'default'.

CREATE TABLE organisations (
    id TEXT PRIMARY KEY,
    name TEXT NOT NULL,
    time_zone TEXT NOT NULL,
    currency TEXT NOT NULL,
    plan TEXT NOT NULL,
    -- The token of its tenant in the cluster. The secret is encrypted.
    cluster_token_id TEXT,
    cluster_token TEXT,
    created_by TEXT NOT NULL REFERENCES users (id),
    created_at BIGINT NOT NULL
);

CREATE TABLE staff (
    tenant_id TEXT NOT NULL REFERENCES organisations (id),
    user_id TEXT NOT NULL REFERENCES users (id),
    role TEXT NOT NULL,
    created_at BIGINT NOT NULL,
    PRIMARY KEY (tenant_id, user_id)
);
CREATE INDEX staff_by_user ON staff (user_id);

CREATE TABLE invitations (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL REFERENCES organisations (id),
    token_hash TEXT NOT NULL UNIQUE,
    -- Encrypted, and its keyed hash.
    email TEXT NOT NULL,
    email_index TEXT NOT NULL,
    role TEXT NOT NULL,
    invited_by TEXT NOT NULL REFERENCES users (id),
    expires_at BIGINT NOT NULL,
    UNIQUE (tenant_id, email_index)
);

CREATE TABLE usage_counters (
    tenant_id TEXT NOT NULL,
    -- YYYY-MM, in UTC.
    month TEXT NOT NULL,
    meter TEXT NOT NULL,
    amount BIGINT NOT NULL,
    PRIMARY KEY (tenant_id, month, meter)
);

-- The newest entry of each audit log. Its row lock orders the writers.
CREATE TABLE audit_heads (
    tenant_id TEXT PRIMARY KEY,
    sequence BIGINT NOT NULL,
    hash TEXT NOT NULL
);

CREATE TABLE audit_entries (
    tenant_id TEXT NOT NULL,
    sequence BIGINT NOT NULL,
    created_at BIGINT NOT NULL,
    -- A user or an API key. NULL for a background task or the command line.
    user_id TEXT,
    action TEXT NOT NULL,
    subject TEXT NOT NULL,
    -- JSON.
    details TEXT NOT NULL,
    hash TEXT NOT NULL,
    PRIMARY KEY (tenant_id, sequence)
);
CREATE INDEX audit_entries_by_user ON audit_entries (user_id);

-- Random values that all edge processes share.
CREATE TABLE secrets (
    name TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    value TEXT NOT NULL
);

-- The edge encrypts `email`, `full_name` and `phone` after this migration. `email_index` is a keyed
-- hash of the address, and replaces the address in `login` too.
ALTER TABLE users ADD COLUMN email_index TEXT;
CREATE INDEX users_by_email ON users (email_index);

-- Stored responses can contain personal data.
ALTER TABLE idempotency_keys ADD COLUMN user_id TEXT;
