//! Removes the value from the messages of serde and of the `config` crate that quote one.

use crate::keys::is_name;

const EXPECTED: &str = ", expected ";

/// How `config` reports an unknown variant. The value follows, without quotes.
const NO_CONSTRUCTOR: &str = " does not have variant constructor ";

pub(crate) fn without_value(message: &str) -> String {
    // The value can contain the separator too, so the last one counts.
    let (found, expected) = message.split_at(message.rfind(EXPECTED).unwrap_or(message.len()));
    if message.starts_with("invalid type: ") || message.starts_with("invalid value: ") {
        let kind = found.split(['"', '`']).next().unwrap_or_default();
        return format!("{}{expected}", kind.trim_end());
    }
    // A misspelt choice is worth showing.
    if let Some(variant) = found.strip_prefix("unknown variant ")
        && !is_name(variant.trim_matches('`'))
    {
        return format!("unknown variant{expected}");
    }
    if let Some((_, variant)) = message.split_once(NO_CONSTRUCTOR)
        && !is_name(variant)
    {
        return "unknown variant".to_owned();
    }
    message.to_owned()
}
