//! Parses and formats argument values.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use client_sdk::ids::Legs;
use client_sdk::pb;

/// Parses a duration such as `500ms`, `30s`, `10m`, `2h` or `1d`. A bare number is seconds.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    let unit_at = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(unit_at);
    let seconds = match unit {
        "ms" => 0.001,
        "" | "s" => 1.0,
        "m" | "min" => 60.0,
        "h" => 3_600.0,
        "d" => 86_400.0,
        _ => return Err(format!("unknown unit {unit:?}; valid units are ms, s, m, h and d")),
    };
    let number: f64 = number.parse().map_err(|_| "invalid duration; try 30s or 10m".to_owned())?;
    Duration::try_from_secs_f64(number * seconds).map_err(|_| "duration is too long".to_owned())
}

/// Parses a [`duration`] of at least 1 ms. Zero would silently select the default.
pub(crate) fn positive_duration(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    if time < Duration::from_millis(1) {
        return Err("must be at least 1ms; omit the option to use the default".to_owned());
    }
    Ok(time)
}

/// Parses a [`duration`] that decides when a hold, a sale or a trip ends. It needs a unit unless it
/// is zero, because a user who types 15 may well mean minutes or days.
pub(crate) fn duration_with_unit(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    let has_unit = text.ends_with(char::is_alphabetic);
    if !has_unit && !time.is_zero() {
        return Err(format!("the unit is missing; write {text}s, {text}m, {text}h or {text}d"));
    }
    Ok(time)
}

/// Parses a [`positive_duration`] that needs a unit, as [`duration_with_unit`] does.
pub(crate) fn lifetime(text: &str) -> Result<Duration, String> {
    duration_with_unit(text)?;
    positive_duration(text)
}

/// Parses a [`duration_with_unit`] with an optional sign into milliseconds.
pub(crate) fn signed_ms(text: &str) -> Result<i64, String> {
    let length = duration_with_unit(text.strip_prefix(['-', '+']).unwrap_or(text))?;
    let ms = i64::try_from(length.as_millis()).map_err(|_| "duration is too long")?;
    Ok(if text.starts_with('-') { -ms } else { ms })
}

/// Converts to Unix milliseconds, at least 1, because 0 stands for no time.
pub(crate) fn unix_ms(time: jiff::Timestamp) -> u64 {
    time.as_millisecond().max(1).unsigned_abs()
}

/// Parses `NAME=VALUE`.
pub(crate) fn named<T: FromStr<Err: Display>>(text: &str) -> Result<(String, T), String> {
    let (name, value) = text.rsplit_once('=').ok_or("expected a name, `=` and a value")?;
    Ok((name.to_owned(), value.parse().map_err(|error: T::Err| error.to_string())?))
}

/// Parses `NAME=TEXT`, where the text may contain `=`.
pub(crate) fn named_text(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected a name, `=` and a value")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Turns the wire format's 0 for "not set" into `None`.
pub(crate) fn non_zero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}

/// Formats a seat's state, as in `sold`.
pub(crate) fn seat_state_text(state: pb::SeatState) -> String {
    word(state.as_str_name(), "SEAT_STATE_")
}

/// Formats seat names, or else a quantity in a zone.
pub(crate) fn places_text(seats: &[String], zone: &str, quantity: u32) -> String {
    if seats.is_empty() && quantity > 0 { format!("{quantity} × {zone}") } else { seats.join(" ") }
}

/// Formats a hold's state, as in `confirmed`.
pub(crate) fn state_text(state: pb::HoldState) -> String {
    word(state.as_str_name(), "HOLD_STATE_")
}

/// Validates a node address such as `http://127.0.0.1:7001`. The scheme is optional.
pub(crate) fn endpoint(text: &str) -> Result<String, String> {
    const TRY: &str = "try http://127.0.0.1:7001";
    let address = text.strip_prefix("http://").or(text.strip_prefix("https://")).unwrap_or(text);
    let address = address.strip_suffix('/').unwrap_or(address);
    if address.contains('/') {
        return Err(format!("only http://HOST:PORT or https://HOST:PORT is supported; {TRY}"));
    }
    let Some((host, port)) = address.rsplit_once(':') else {
        return Err(format!("missing port; {TRY}"));
    };
    if host.is_empty() || host.contains(|c: char| c.is_whitespace() || c.is_control()) {
        return Err(format!("missing or invalid host; {TRY}"));
    }
    match port.parse::<u16>() {
        Ok(1..) => Ok(text.to_owned()),
        _ => Err(format!("invalid port {port:?}; expected 1 to 65535")),
    }
}

/// Parses a rate or count such as `500`, `20k` or `1.5M`.
pub(crate) fn count(text: &str) -> Result<u64, String> {
    let (number, factor) = match text.strip_suffix(['k', 'K']) {
        Some(number) => (number, 1e3),
        None => text.strip_suffix('M').map_or((text, 1.0), |number| (number, 1e6)),
    };
    match number.parse::<f64>() {
        Ok(number) if number.is_finite() && number >= 0.0 => Ok((number * factor).round() as u64),
        _ => Err("not a number; try 500, 20k or 1M".to_owned()),
    }
}

/// Parses a leg range such as `0..2`: from stop 0 to stop 2.
pub(crate) fn legs(text: &str) -> Result<Legs, String> {
    let (from, to) =
        text.split_once("..").ok_or("invalid leg range; try 0..2, from stop 0 to stop 2")?;
    let stop = |text: &str| {
        let number = text.parse::<u16>();
        number.map_err(|_| format!("invalid stop number {text:?}; expected 0 to 65535"))
    };
    Legs::new(stop(from)?, stop(to)?).map_err(|error| error.to_string())
}

/// Formats a leg range in the syntax of [`legs`].
pub(crate) fn legs_text(legs: pb::Legs) -> String {
    format!("{}..{}", legs.from, legs.to)
}

/// Formats a 16-byte id. Returns an empty string for a missing or invalid id.
pub(crate) fn id_text(bytes: &[u8]) -> String {
    client_sdk::ids::HoldId::from_slice(bytes).map(|id| id.to_string()).unwrap_or_default()
}

/// Shortens a protobuf enum name: `SEAT_STATE_FREE` becomes `free`.
pub(crate) fn word(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_lowercase().replace('_', "-")
}

/// Formats a timestamp as RFC 3339 in UTC.
pub(crate) fn unix_ms_text(unix_ms: u64) -> String {
    let moment =
        i64::try_from(unix_ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    moment.map_or_else(|| format!("{unix_ms} ms"), |moment| format!("{moment:.0}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_accept_units() {
        let read = |text: &str| duration(text).map(|time| time.as_millis());
        assert_eq!(read("500ms"), Ok(500));
        assert_eq!(read("30"), Ok(30_000));
        assert_eq!(read("1.5m"), Ok(90_000));
        assert_eq!(read("2h"), Ok(7_200_000));
        for bad in ["", "m", "-5s", "5 s", "5 parsecs", "1e400s"] {
            assert!(duration(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_time_that_ends_something_needs_a_unit_unless_it_is_zero() {
        assert!(duration_with_unit("30").unwrap_err().contains("30d"));
        assert!(lifetime("15").is_err() && signed_ms("-5").is_err());
        assert_eq!(duration_with_unit("0"), Ok(Duration::ZERO));
        assert_eq!(lifetime("15m"), Ok(Duration::from_secs(900)));
        assert_eq!(signed_ms("-5m"), Ok(-300_000));
    }

    #[test]
    fn zero_is_not_a_time_to_live() {
        assert_eq!(positive_duration("1ms"), Ok(Duration::from_millis(1)));
        for bad in ["0", "0s", "0.1ms", "-1s"] {
            assert!(positive_duration(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn endpoints_have_a_host_and_a_port() {
        for good in ["http://127.0.0.1:7001", "node-1:7001", "http://[::1]:7001/"] {
            assert_eq!(endpoint(good), Ok(good.to_owned()));
        }
        for bad in ["", "nonsense", "http://", "http://:1", "ftp://x:1", "x:0", "x:99999", "x:1/y"]
        {
            assert!(endpoint(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn counts_may_be_short() {
        assert_eq!(count("20k"), Ok(20_000));
        assert_eq!(count("1.5M"), Ok(1_500_000));
        assert_eq!(count("7"), Ok(7));
        assert!(count("-1").is_err() && count("many").is_err() && count("inf").is_err());
    }

    #[test]
    fn legs_go_forward() {
        assert_eq!(legs("0..2"), Ok(Legs::new(0, 2).unwrap()));
        assert!(legs("2..2").is_err() && legs("2").is_err() && legs("a..b").is_err());
    }

    #[test]
    fn enum_names_are_shortened() {
        assert_eq!(word("SEAT_STATE_FREE", "SEAT_STATE_"), "free");
        assert_eq!(word("CHANGE_KIND_PAYMENT_BEGUN", "CHANGE_KIND_"), "payment-begun");
    }

    #[test]
    fn timestamps_are_written_in_utc() {
        assert_eq!(unix_ms_text(1_000), "1970-01-01T00:00:01Z");
    }
}
