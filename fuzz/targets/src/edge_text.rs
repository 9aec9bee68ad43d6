//! The edge's text parsers: prices, fare tables, `Stripe-Signature`, `X-Forwarded-For` and `[edge]`.
//!
//! A price round-trips, no signature is valid for a body that contains it, and text that a client
//! puts before its proxy's entry never changes its address.

use std::net::IpAddr;

use edge::{Config, fuzzing, money};

use crate::Seed;

/// Feeds the bytes to each parser.
pub fn run(bytes: &[u8]) {
    for currency in ["EUR", "JPY", "KWD"] {
        for (from, to, amount) in fuzzing::fare_table(bytes, currency).unwrap_or_default() {
            let fare = money::format(amount.into(), currency).expect("the currency is known");
            let file = format!("from,to,fare\n{from},{to},{fare}");
            let read = fuzzing::fare_table(file.as_bytes(), currency);
            assert_eq!(read, Some(vec![(from, to, amount)]));
        }
    }
    let Ok(text) = str::from_utf8(bytes) else { return };
    for currency in ["EUR", "JPY", "KWD"] {
        if let Ok(amount) = money::parse(text, currency) {
            let formatted = money::format(amount.into(), currency).expect("the currency is known");
            assert_eq!(
                money::parse(formatted.trim_end_matches(currency), currency).ok(),
                Some(amount)
            );
        }
    }
    assert!(!fuzzing::stripe_signature("secret", text, bytes, 100));
    let proxy = IpAddr::from([10, 0, 0, 1]);
    let client = IpAddr::from([192, 0, 2, 1]);
    fuzzing::forwarded_for(proxy, text);
    assert_eq!(fuzzing::forwarded_for(proxy, &format!("{text},{client}")), client);
    let _ = Config::parse(text, []);
}

/// One input per parser.
#[must_use]
pub fn seeds() -> Vec<Seed> {
    vec![
        ("price", "19.90".into()),
        ("fare_list", "Fares\nFrom;To;Zone;Fare\nA;C;First;1.200,50".into()),
        ("fare_grid", ",B,C\nA,5,9.50\nB,,6".into()),
        ("fare_unused", "A,B,1\n,From,To,Fare,Category\nx,A,C,24,First".into()),
        ("signature", "t=100,v1=00ff,v0=00".into()),
        ("forwarded", "[2001:db8::1]:443, 10.0.0.1".into()),
        ("config", "edge.http.timeout_ms = 5".into()),
    ]
}
