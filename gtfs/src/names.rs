//! Deterministic, sanitised and length-limited trip keys and names.

use super::limits::{MAX_STOP_NAME_BYTES, MAX_TITLE_BYTES, MAX_TRIP_KEY_BYTES};
use super::time::{format_seconds, parse_seconds};

/// Length of the longest key suffix, such as `@2019-03-25T999:59:59`.
const MAX_KEY_SUFFIX_BYTES: usize = 21;

/// Encodes a GTFS trip id as a unique key prefix.
///
/// Whitespace, control characters and `%` are percent-encoded. An overlong id is truncated and ends
/// in `%~` plus a 128-bit hash of the full id; no other encoded id contains `%~`.
pub(super) fn key_base(trip_id: &str) -> String {
    let max = MAX_TRIP_KEY_BYTES - MAX_KEY_SUFFIX_BYTES;
    let mut safe = String::with_capacity(trip_id.len());
    for letter in trip_id.chars() {
        if letter.is_whitespace() || letter.is_control() || letter == '%' {
            let mut buffer = [0; 4];
            for byte in letter.encode_utf8(&mut buffer).bytes() {
                safe.push_str(&format!("%{byte:02X}"));
            }
        } else {
            safe.push(letter);
        }
    }
    if safe.len() <= max {
        return safe;
    }
    let hash = format!("%~{:032x}", fnv1a(trip_id.as_bytes()));
    truncate(&mut safe, max - hash.len());
    safe + &hash
}

/// Builds the key of a trip instance. `start` is set for frequency-based trips.
pub(super) fn trip_key(base: &str, day: jiff::civil::Date, start: Option<i32>) -> String {
    let key = match start {
        None => format!("{base}@{day}"),
        Some(start) => format!("{base}@{day}T{}", format_seconds(start)),
    };
    debug_assert!(key.len() <= MAX_TRIP_KEY_BYTES);
    key
}

/// Splits a key made by [`trip_key`] into its base and its service day.
pub(crate) fn split_key(key: &str) -> Option<(&str, jiff::civil::Date)> {
    let (base, suffix) = key.rsplit_once('@')?;
    let (day, start) = match suffix.split_once('T') {
        Some((day, start)) => (day, Some(parse_seconds(start)?)),
        None => (suffix, None),
    };
    let day = day.parse().ok()?;
    (trip_key("", day, start)[1..] == *suffix).then_some((base, day))
}

/// A variant of a key that is taken, such as `t~2@2019-03-25`.
pub(crate) fn numbered_key(key: &str, number: u32) -> String {
    let (base, day) = key.rsplit_once('@').expect("a trip key has a day");
    let mut base = base.to_owned();
    let suffix = format!("~{number}@{day}");
    truncate(&mut base, MAX_TRIP_KEY_BYTES - suffix.len());
    base + &suffix
}

/// A stop id that a node accepts. Unlike truncation, the encoding keeps long ids distinct.
pub(crate) fn stop_key(id: &str) -> String {
    let valid = id.len() <= MAX_STOP_NAME_BYTES && !id.contains(char::is_control);
    if valid { id.to_owned() } else { key_base(id) }
}

/// Replaces control characters and truncates to `max_bytes`.
pub(super) fn display_name(name: &str, max_bytes: usize) -> String {
    let mut name: String = name.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    truncate(&mut name, max_bytes);
    name
}

/// Joins the route, optional trip number and destination: `ICE 521 → München Hbf`.
pub(super) fn title(route: &str, number: &str, headsign: &str) -> String {
    let mut name = route.to_owned();
    if !number.is_empty() && !route.contains(number) {
        if !name.is_empty() {
            name.push(' ');
        }
        name.push_str(number);
    }
    match (name.is_empty(), headsign.is_empty() || headsign == name) {
        (false, false) => display_name(&format!("{name} → {headsign}"), MAX_TITLE_BYTES),
        (true, false) => display_name(headsign, MAX_TITLE_BYTES),
        _ => display_name(&name, MAX_TITLE_BYTES),
    }
}

/// Truncates to at most `max` bytes at a character boundary.
fn truncate(text: &mut String, max: usize) {
    text.truncate(text.floor_char_boundary(max));
}

/// 128-bit FNV-1a. Trip keys contain it, so it must never change, unlike a default hasher.
fn fnv1a(bytes: &[u8]) -> u128 {
    const OFFSET: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
    bytes.iter().fold(OFFSET, |hash, byte| (hash ^ u128::from(*byte)).wrapping_mul(PRIME))
}
