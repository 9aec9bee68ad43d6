//! Parses the text of a fleet file. A fuzz target includes this module, so it uses no other.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use toml::{Spanned, Value};

const MAX_RULES: usize = 1_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    #[serde(default, alias = "rules")]
    rule: Vec<Spanned<Entry>>,
}

/// One `[[rule]]`. Its paths are relative to the file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Entry {
    #[serde(default, alias = "route", deserialize_with = "texts")]
    pub(super) routes: Vec<String>,
    #[serde(default, alias = "route_id", deserialize_with = "texts")]
    pub(super) route_ids: Vec<String>,
    #[serde(default, alias = "number", deserialize_with = "texts")]
    pub(super) numbers: Vec<String>,
    #[serde(default, alias = "route_type", deserialize_with = "texts")]
    pub(super) route_types: Vec<String>,
    pub(super) layout: Option<String>,
    /// What the columns of that seat list mean.
    #[serde(default)]
    pub(super) columns: String,
    pub(super) classes: Option<String>,
    #[serde(default)]
    pub(super) skip: bool,
    #[serde(default)]
    pub(super) optional: bool,
}

/// Reads a text, a whole number, or a list of those.
fn texts<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    let values = match Value::deserialize(from)? {
        Value::Array(values) => values,
        value => vec![value],
    };
    // A key that is left out matches every trip, which an empty list is unlikely to mean.
    if values.is_empty() {
        return Err(D::Error::custom("the list is empty; add an entry, or remove the key"));
    }
    let texts = values.into_iter().map(|value| match value {
        Value::String(text) => Ok(text),
        Value::Integer(number) => Ok(number.to_string()),
        // Spreadsheets and data frames write 7 as 7.0.
        Value::Float(number) if number.fract() == 0.0 => Ok(number.to_string()),
        other => Err(D::Error::custom(format!(
            "expected a text in quotes or a whole number, found a {}",
            other.type_str()
        ))),
    });
    texts.collect()
}

/// Why a text is no fleet file.
pub(super) struct Mistake {
    pub(super) line: usize,
    pub(super) cause: String,
}

/// The rules, each with the line at which it starts.
pub(super) fn parse(text: &str) -> Result<Vec<(usize, Entry)>, Mistake> {
    let line_ends = Vec::from_iter(text.match_indices('\n').map(|(offset, _)| offset));
    let line_at = |offset: usize| line_ends.partition_point(|end| *end < offset) + 1;
    let document: Document = toml::from_str(text).map_err(|error| Mistake {
        line: line_at(error.span().map_or(0, |span| span.start)),
        cause: format!("{:.200}", error.message()),
    })?;
    if document.rule.is_empty() {
        return Err(Mistake { line: 1, cause: "the file has no rule".into() });
    }
    if let Some(extra) = document.rule.get(MAX_RULES) {
        let cause = format!("more than {MAX_RULES} rules");
        return Err(Mistake { line: line_at(extra.span().start), cause });
    }
    let rules = document.rule.into_iter().map(|it| (line_at(it.span().start), it.into_inner()));
    Ok(rules.collect())
}
