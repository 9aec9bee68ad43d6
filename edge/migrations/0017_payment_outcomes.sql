-- What happens to a payment after its capture, and the cases that need staff.

-- JSON lists, as last read from the provider.
ALTER TABLE payments ADD COLUMN provider_refunds TEXT NOT NULL DEFAULT '[]';
ALTER TABLE payments ADD COLUMN disputes TEXT NOT NULL DEFAULT '[]';
ALTER TABLE payments ADD COLUMN captured_amount BIGINT;
ALTER TABLE payments ADD COLUMN paid_manually BIGINT NOT NULL DEFAULT 0;
ALTER TABLE payments ADD COLUMN other_returns BIGINT NOT NULL DEFAULT 0;
ALTER TABLE payments ADD COLUMN refund_errors BIGINT NOT NULL DEFAULT 0;
ALTER TABLE payments ADD COLUMN delayed_since BIGINT;
-- Earlier releases did not mark their refunds, so those look like outside refunds.
ALTER TABLE payments ADD COLUMN outside_credit BIGINT NOT NULL DEFAULT 0;
ALTER TABLE payments ADD COLUMN unmarked_due BIGINT NOT NULL DEFAULT 0;
UPDATE payments SET outside_credit = refunded_amount, unmarked_due = refund_due
WHERE refund_due > 0;

ALTER TABLE refunds ADD COLUMN returned_earlier BIGINT NOT NULL DEFAULT 0;
ALTER TABLE refunds ADD COLUMN transaction_id TEXT;
ALTER TABLE refunds ADD COLUMN delayed_since BIGINT;

CREATE TABLE payment_issues (
    id TEXT PRIMARY KEY,
    tenant_id TEXT NOT NULL,
    kind TEXT NOT NULL,
    -- Both are NULL for a payment that the database lacks.
    order_id TEXT,
    payment_id TEXT,
    transaction_id TEXT NOT NULL,
    amount BIGINT NOT NULL,
    currency TEXT NOT NULL,
    detail TEXT NOT NULL,
    created_at BIGINT NOT NULL,
    closed_at BIGINT,
    resolution TEXT,
    note TEXT
);
CREATE INDEX payment_issues_by_order ON payment_issues (order_id);
CREATE INDEX payment_issues_open ON payment_issues (tenant_id, created_at) WHERE closed_at IS NULL;
CREATE INDEX payment_issues_closed ON payment_issues (tenant_id, closed_at)
    WHERE closed_at IS NOT NULL;

ALTER TABLE report_sales ADD COLUMN other_returns BIGINT NOT NULL DEFAULT 0;
ALTER TABLE report_past_sales ADD COLUMN other_returns BIGINT NOT NULL DEFAULT 0;

ALTER TABLE sandbox_intents ADD COLUMN refunds TEXT NOT NULL DEFAULT '[]';
ALTER TABLE sandbox_intents ADD COLUMN disputes TEXT NOT NULL DEFAULT '[]';
UPDATE sandbox_intents SET refunds = '[{"id":"' || id || '_refund_0","state":"succeeded",'
    || '"outside":false,"created_at":"1970-01-01T00:00:01Z","amount":'
    || CAST(refunded_amount AS TEXT) || '}]'
WHERE refunded_amount > 0;
