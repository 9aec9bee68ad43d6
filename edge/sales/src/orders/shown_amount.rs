//! Refuses a change whose amount differs from the one that the user has confirmed.

use base::error::{Code, Result};
use base::money;

const AMOUNT_CHANGED: Code = Code::new("AMOUNT_CHANGED", 409);

/// Call it under the order's lock. Without `shown`, any amount is accepted.
pub(crate) fn check(noun: &str, shown: Option<i64>, actual: i64, currency: &str) -> Result<()> {
    if shown.is_none_or(|shown| shown == actual) {
        return Ok(());
    }
    let message = format!("the {noun} is now {}", money::format(actual, currency)?);
    Err(AMOUNT_CHANGED.error(message).detail("amount", actual))
}
