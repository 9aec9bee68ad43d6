-- The settings that a timetable keeps from one upload to the next. Uploads are pruned.
CREATE TABLE timetables (
    tenant_id TEXT NOT NULL,
    name TEXT NOT NULL,
    time_zone TEXT,
    -- JSON, as in `imports`.
    settings TEXT NOT NULL,
    -- 0 while the settings come from a preview. Applied ones are replaced only by applied ones.
    applied BIGINT NOT NULL,
    PRIMARY KEY (tenant_id, name)
);
