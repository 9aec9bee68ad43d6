-- Sinks that send nothing until an admin resumes them.
CREATE TABLE sink_pauses (
    sink TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL DEFAULT 'default',
    paused_at BIGINT NOT NULL
);

-- When the user last replaced or added the address. NULL once an OIDC issuer supplies it.
ALTER TABLE users ADD COLUMN email_changed_at BIGINT;
