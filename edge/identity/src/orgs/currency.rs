//! Refuses to change an organisation's currency while it has amounts in the old one.
//!
//! New trips get the new currency. They would ignore a fare table in the old one, and would take
//! the number of a fixed fee as an amount in the new one.

use base::error::{Code, Result};

use super::{Org, plans};
use crate::app::App;

pub const CURRENCY_IN_USE: Code = Code::new("CURRENCY_IN_USE", 409);

/// The key in the error's details, and the step that ends the use. A service counts each of them
/// under the name `KEY_in_currency`.
const USES: [(&str, &str); 4] = [
    ("schedules", "delete the schedules"),
    ("trips", "let the trips and shows on sale run, or cancel them"),
    ("fare_tables", "empty the fare tables, or save them in the new currency"),
    ("refund_policies", "remove the fixed fees from the refund policies"),
];

pub(super) async fn ensure_unused(app: &App, org: &Org) -> Result<()> {
    let mut details = serde_json::Map::new();
    let mut steps = Vec::new();
    for (key, step) in USES {
        let count = plans::count_named(app, org, &format!("{key}_in_currency")).await?;
        if count > 0 {
            details.insert(key.to_owned(), count.into());
            steps.push(format!("{step} ({count})"));
        }
    }
    if steps.is_empty() {
        return Ok(());
    }
    let message = format!("there are still prices in {}; first {}", org.currency, steps.join("; "));
    Err(CURRENCY_IN_USE.error(message).with_details(details).detail("field", "currency"))
}
