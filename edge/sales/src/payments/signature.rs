//! The headers `Stripe-Signature` and `Seatgrid-Signature`: `t=SECONDS,v1=HEX`, with an HMAC-SHA256
//! of `SECONDS.BODY`.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;
use base::error::{Code, Result};

/// Limits replays of a recorded request. Stripe's libraries use the same value.
const TOLERANCE_S: u64 = 300;

pub fn verify(secret: &str, header: &str, body: &[u8], now_s: i64) -> Result<()> {
    let values = |name| header.split(',').filter_map(move |item| item.trim().strip_prefix(name));
    let timestamp = values("t=").next().unwrap_or_default();
    if !timestamp.parse().is_ok_and(|at_s| now_s.abs_diff(at_s) <= TOLERANCE_S) {
        return Err(Code::INVALID_SIGNATURE.error("the signature has no recent timestamp"));
    }
    let expected = digest(secret, timestamp, body);
    // There are several signatures while a secret is being rotated.
    if values("v1=").any(|tag| verify_slices_are_equal(tag.as_bytes(), expected.as_bytes()).is_ok())
    {
        return Ok(());
    }
    Err(Code::INVALID_SIGNATURE.error("the signature does not match the body"))
}

pub(super) fn sign(secret: &str, body: &[u8], now_s: i64) -> String {
    format!("t={now_s},v1={}", digest(secret, &now_s.to_string(), body))
}

fn digest(secret: &str, timestamp: &str, body: &[u8]) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    hex::encode(hmac::sign(&key, &[timestamp.as_bytes(), b".", body].concat()))
}
