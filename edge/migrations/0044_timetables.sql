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

INSERT INTO timetables (tenant_id, name, time_zone, settings, applied)
    SELECT tenant_id, name, time_zone, settings, 1 FROM imports
    WHERE id IN (
        SELECT MAX(id) FROM imports
        WHERE state IN ('applying', 'applied') AND settings IS NOT NULL GROUP BY tenant_id, name
    );
