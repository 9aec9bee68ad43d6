-- Verified addresses, the origins of audit entries, and access to stored responses.

ALTER TABLE users ADD COLUMN email_verified_at BIGINT;
ALTER TABLE users ADD COLUMN phone_verified_at BIGINT;
-- Encrypted. Replaces `email` once the user confirms it.
ALTER TABLE users ADD COLUMN pending_email TEXT;
-- An OIDC issuer, the command line or a password reset has proved these addresses.
UPDATE users SET email_verified_at = created_at
WHERE email IS NOT NULL AND (password_hash IS NULL OR id IN (
    SELECT subject FROM audit_entries WHERE action IN ('user.create', 'user.reset_password')));

CREATE TABLE verification_tokens (
    hash TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    user_id TEXT NOT NULL REFERENCES users (id),
    -- The keyed hash of the address or phone number that the token was sent to.
    recipient_index TEXT NOT NULL,
    expires_at BIGINT NOT NULL
);
CREATE INDEX verification_tokens_by_user ON verification_tokens (user_id);
CREATE INDEX verification_tokens_by_expiry ON verification_tokens (expires_at);

CREATE TABLE audit_origins (
    -- TENANT.SEQUENCE of the entry.
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    user_id TEXT NOT NULL,
    -- Both encrypted.
    client_address TEXT NOT NULL,
    user_agent TEXT,
    expires_at BIGINT NOT NULL
);
CREATE INDEX audit_origins_by_user ON audit_origins (user_id);
CREATE INDEX audit_origins_by_expiry ON audit_origins (expires_at);

DROP INDEX audit_entries_by_user;
CREATE INDEX audit_entries_by_user ON audit_entries (user_id, tenant_id, sequence);
CREATE INDEX audit_entries_by_subject ON audit_entries (subject, tenant_id, sequence);
CREATE INDEX audit_entries_by_action ON audit_entries (tenant_id, action, sequence);
CREATE INDEX audit_entries_by_time ON audit_entries (tenant_id, created_at, sequence);
CREATE INDEX audit_entries_by_hash ON audit_entries (hash, tenant_id);

-- JSON: the roles and permissions that a replay needs.
ALTER TABLE idempotency_keys ADD COLUMN rights TEXT NOT NULL DEFAULT '[]';
CREATE INDEX idempotency_keys_by_user ON idempotency_keys (user_id);
CREATE INDEX idempotency_keys_by_expiry ON idempotency_keys (expires_at);

-- The people other than the caller that a stored response may name.
CREATE TABLE idempotency_subjects (
    key_id TEXT NOT NULL REFERENCES idempotency_keys (id) ON DELETE CASCADE,
    -- A user's id, the keyed hash of an address, or 'unknown'.
    subject TEXT NOT NULL,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    PRIMARY KEY (key_id, subject)
);
CREATE INDEX idempotency_subjects_by_subject ON idempotency_subjects (subject);
-- Only responses to present or former staff and to admins can name another user.
INSERT INTO idempotency_subjects (key_id, subject)
SELECT id, 'unknown' FROM idempotency_keys WHERE user_id IN (
    SELECT user_id FROM staff
    UNION SELECT user_id FROM audit_entries WHERE tenant_id <> 'default'
    UNION SELECT id FROM users WHERE role <> 'user');

CREATE INDEX sessions_by_expiry ON sessions (expires_at);
CREATE INDEX refresh_tokens_by_expiry ON refresh_tokens (expires_at);
CREATE INDEX reset_tokens_by_user ON reset_tokens (user_id);
CREATE INDEX reset_tokens_by_expiry ON reset_tokens (expires_at);
CREATE INDEX deliveries_by_age ON deliveries (created_at);
