//! A JSON file with changes of fare classes. Like a layout, it may have comments and trailing commas.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use client_sdk::ids::{Legs, Timestamp, TripId};
use client_sdk::layout::json_without_comments;
use client_sdk::{SetClass, SetClasses};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::base::failure::Failure;
use crate::base::value;

/// Enough for as many changes as one command can have.
const MAX_BYTES: u64 = 4 << 20;

#[derive(Debug, Deserialize)]
pub(crate) struct ClassFile(Vec<Change>);

/// The options of `seatgrid class set`, in the same syntax.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    #[serde(deserialize_with = "name")]
    name: String,
    #[serde(default, deserialize_with = "name")]
    zone: String,
    #[serde(default, deserialize_with = "whole_number")]
    limit: Option<u32>,
    #[serde(default, deserialize_with = "legs")]
    legs: Option<Legs>,
    #[serde(default)]
    unlimited: bool,
    #[serde(default, deserialize_with = "whole_number")]
    rank: Option<u32>,
    nested: Option<bool>,
    #[serde(default, deserialize_with = "optional_bound")]
    opens_at: Option<Timestamp>,
    #[serde(default, deserialize_with = "optional_bound")]
    closes_at: Option<Timestamp>,
    closed: Option<bool>,
    #[serde(default)]
    remove: bool,
}

pub(crate) fn read(path: &Path) -> Result<ClassFile, Failure> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes))
        .map_err(|error| Failure::new(format!("cannot read {}: {error}", path.display())))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(Failure::usage(format!(
            "{} is larger than {} MiB",
            path.display(),
            MAX_BYTES >> 20
        )));
    }
    let invalid = |cause: String| Failure::usage(format!("{}: {cause}", path.display()));
    let text = text_encoding::decode(&bytes)
        .ok_or_else(|| invalid("is not a text file".into()).hint("save the file as UTF-8"))?;
    serde_json::from_str(json_without_comments(&text).as_deref().unwrap_or(&text))
        .map_err(|error| invalid(error.to_string()).hint("see `seatgrid class apply --help`"))
}

impl ClassFile {
    pub(crate) fn request(&self, trip: &TripId) -> SetClasses {
        let change = |it: &Change| {
            let mut set = SetClass::new(trip, &it.name).zone(&it.zone).unlimited(it.unlimited);
            set.limit = it.limit;
            set.legs = it.legs;
            set.rank = it.rank;
            set.nested = it.nested;
            set.opens_at = it.opens_at;
            set.closes_at = it.closes_at;
            set.closed = it.closed;
            set.remove = it.remove;
            set
        };
        SetClasses::new(trip, self.0.iter().map(change))
    }
}

/// Spreadsheets and scripts write 6 as `6.0` or `"6"`.
fn whole_number<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u32>, D::Error> {
    let Some(found) = Option::<Value>::deserialize(from)? else { return Ok(None) };
    let number = match &found {
        // In a text, `6.000` may also be six thousand.
        Value::String(text) => text.trim().strip_suffix(".0").unwrap_or(text.trim()).parse().ok(),
        _ => as_u32(&found),
    };
    let expected = format!("a whole number from 0 to {}", u32::MAX);
    number.map(Some).ok_or_else(|| unexpected(&found, &expected))
}

/// They also write the name `2` as a number.
fn name<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    match Value::deserialize(from)? {
        Value::String(text) => Ok(text),
        found => {
            as_u32(&found).map(|it| it.to_string()).ok_or_else(|| unexpected(&found, "a name"))
        }
    }
}

fn as_u32(found: &Value) -> Option<u32> {
    let is_whole = |number: &f64| number.fract() == 0.0;
    let number = found.as_f64().filter(is_whole)?;
    u32::try_from(number as i64).ok()
}

fn unexpected<E: serde::de::Error>(found: &Value, expected: &str) -> E {
    E::custom(format!("found {:.80}, expected {expected}", found.to_string()))
}

fn legs<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Legs>, D::Error> {
    value::legs(&String::deserialize(from)?).map(Some).map_err(D::Error::custom)
}

fn optional_bound<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Timestamp>, D::Error> {
    bound(&String::deserialize(from)?).map(Some).map_err(D::Error::custom)
}

/// Parses one end of a sale window.
pub(crate) fn bound(text: &str) -> Result<Timestamp, jiff::Error> {
    Ok(Timestamp::from_unix_ms(if text == "none" { 0 } else { value::unix_ms(text.parse()?) }))
}
