//! The file and the order list of `seatgrid-chaos service`.
//!
//! Errors and findings are one line without control characters.

use std::path::Path;

use chaos::service::{Config, compare, parse_orders};

use crate::Seed;

/// Reads the input as both.
pub fn run(bytes: &[u8]) {
    let check = |text: &str| assert!(!text.contains(char::is_control), "{text:?}");
    match parse_orders(bytes) {
        Ok(orders) => compare("t", &orders, &[]).mismatches.iter().for_each(|it| check(&it.1)),
        Err(error) => check(&error),
    }
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    if let Err(error) = Config::parse(Path::new("chaos.toml"), text) {
        assert!(error.line <= text.split('\n').count(), "line {}", error.line);
        check(&error.reason);
    }
}

/// A file with every key, and a list of orders.
pub fn seeds() -> Vec<Seed> {
    let every_key = "start = 'a'\nready = 'b'\nbuy = 'c'\nrefund = 'd'\norders = 'e'\n\
        fault_ms = 500\nsettle_ms = 500\ntimeout_ms = 900\nskip = ['kill-leader']\n";
    let orders = r#"[{"id": 1, "trip": "t", "state": "paid", "seats": ["1\n"]}]"#;
    vec![("every-key", every_key.into()), ("orders", orders.into())]
}
