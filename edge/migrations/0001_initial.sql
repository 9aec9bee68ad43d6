-- Runs on SQLite and PostgreSQL. Times are Unix milliseconds and amounts are minor units.

CREATE TABLE users (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    -- The normalised e-mail address, or a hash of an OIDC issuer and subject.
    login TEXT NOT NULL,
    email TEXT,
    password_hash TEXT,
    full_name TEXT NOT NULL,
    phone TEXT,
    role TEXT NOT NULL,
    created_at BIGINT NOT NULL,
    UNIQUE (login, tenant_id)
);

CREATE TABLE sessions (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    user_id TEXT NOT NULL REFERENCES users (id),
    -- When the session's newest access token expires.
    access_expires_at BIGINT NOT NULL,
    expires_at BIGINT NOT NULL,
    revoked_at BIGINT
);
CREATE INDEX sessions_by_user ON sessions (user_id);
CREATE INDEX sessions_revoked ON sessions (access_expires_at) WHERE revoked_at IS NOT NULL;

CREATE TABLE refresh_tokens (
    hash TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    session_id TEXT NOT NULL,
    expires_at BIGINT NOT NULL,
    uses BIGINT NOT NULL DEFAULT 0
);

CREATE TABLE reset_tokens (
    hash TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    user_id TEXT NOT NULL REFERENCES users (id),
    expires_at BIGINT NOT NULL
);

CREATE TABLE signing_keys (
    generation BIGINT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    kid TEXT NOT NULL,
    pkcs8_hex TEXT NOT NULL,
    -- Set on rotation: when the last token signed with this key has expired.
    expires_at BIGINT
);

CREATE TABLE api_keys (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    hash TEXT NOT NULL UNIQUE,
    name TEXT NOT NULL,
    scope TEXT NOT NULL,
    created_at BIGINT NOT NULL
);

CREATE TABLE events (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    organizer_id TEXT NOT NULL REFERENCES users (id),
    slug TEXT NOT NULL,
    name TEXT NOT NULL,
    description TEXT NOT NULL,
    venue TEXT NOT NULL,
    status TEXT NOT NULL,
    sale_start_at BIGINT,
    max_per_user BIGINT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE UNIQUE INDEX events_by_slug ON events (slug, tenant_id) WHERE status <> 'cancelled';

CREATE TABLE shows (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    trip_id TEXT NOT NULL UNIQUE,
    event_id TEXT REFERENCES events (id),
    -- Title, venue and status follow the event, if there is one.
    title TEXT NOT NULL,
    venue TEXT NOT NULL,
    status TEXT NOT NULL,
    search_text TEXT NOT NULL,
    starts_at BIGINT,
    -- The last departure at which passengers can board.
    listed_until BIGINT,
    -- JSON: stops, currency, zone prices and sale settings.
    terms TEXT NOT NULL
);
CREATE INDEX shows_by_start ON shows (starts_at);
CREATE INDEX shows_by_event ON shows (event_id);

CREATE TABLE bookings (
    -- Also the id of the hold in the cluster.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    user_id TEXT NOT NULL REFERENCES users (id),
    show_id TEXT NOT NULL REFERENCES shows (id),
    fingerprint BIGINT NOT NULL,
    fence BIGINT NOT NULL,
    seats TEXT NOT NULL,
    zone TEXT,
    quantity BIGINT NOT NULL,
    from_stop BIGINT NOT NULL,
    to_stop BIGINT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    -- 'reserved' and 'paying' are reported as 'expired' after expires_at.
    status TEXT NOT NULL DEFAULT 'reserved',
    -- The captured payment that pays for the seats; before capture, the latest attempt.
    payment_id TEXT,
    expires_at BIGINT NOT NULL,
    created_at BIGINT NOT NULL
);
CREATE INDEX bookings_by_user ON bookings (user_id, created_at);
CREATE INDEX bookings_by_expiry ON bookings (expires_at);

CREATE TABLE payments (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    booking_id TEXT NOT NULL REFERENCES bookings (id),
    attempt BIGINT NOT NULL,
    status TEXT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    provider TEXT NOT NULL,
    transaction_id TEXT UNIQUE,
    client_secret TEXT,
    failed_reason TEXT,
    created_at BIGINT NOT NULL,
    UNIQUE (booking_id, attempt)
);
CREATE INDEX payments_by_age ON payments (created_at, id);

CREATE TABLE sandbox_intents (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    payment_id TEXT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    status TEXT NOT NULL,
    created_at BIGINT NOT NULL
);

-- The outbox. A job is deleted when it succeeds.
CREATE TABLE jobs (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    kind TEXT NOT NULL,
    subject TEXT NOT NULL,
    template TEXT,
    state TEXT NOT NULL DEFAULT 'pending',
    attempts BIGINT NOT NULL DEFAULT 0,
    -- When the job is due; while it runs, when its lease ends.
    run_at BIGINT NOT NULL,
    last_error TEXT
);
CREATE INDEX jobs_due ON jobs (kind, state, run_at);

CREATE TABLE schedules (
    name TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    last_run_at BIGINT NOT NULL
);

CREATE TABLE deliveries (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    channel TEXT NOT NULL,
    template TEXT NOT NULL,
    recipient TEXT NOT NULL,
    booking_id TEXT,
    attempt BIGINT NOT NULL,
    status TEXT NOT NULL,
    error TEXT,
    created_at BIGINT NOT NULL
);

CREATE TABLE idempotency_keys (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    fingerprint TEXT NOT NULL,
    -- NULL while the request runs.
    status BIGINT,
    body TEXT,
    expires_at BIGINT NOT NULL
);

CREATE TABLE queues (
    show_id TEXT PRIMARY KEY REFERENCES shows (id),
    tenant_id TEXT NOT NULL DEFAULT 'default',
    last_ticket BIGINT NOT NULL,
    admitted_through BIGINT NOT NULL DEFAULT 0,
    -- What users who are not admitted yet are told.
    status TEXT NOT NULL DEFAULT 'waiting'
);

CREATE TABLE queue_entries (
    show_id TEXT NOT NULL REFERENCES shows (id),
    user_id TEXT NOT NULL REFERENCES users (id),
    tenant_id TEXT NOT NULL DEFAULT 'default',
    ticket BIGINT NOT NULL,
    quantity BIGINT NOT NULL,
    admitted_at BIGINT,
    expires_at BIGINT,
    PRIMARY KEY (show_id, user_id),
    UNIQUE (show_id, ticket)
);
CREATE INDEX queue_passes ON queue_entries (show_id, expires_at) WHERE expires_at IS NOT NULL;
