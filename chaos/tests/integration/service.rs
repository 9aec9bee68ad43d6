//! The file, the order list and the comparison of `service`.

use std::path::Path;

use client_sdk::pb::{Change, ChangeKind, FeedChange, SeatState};
use seatgrid_chaos::service::{Config, Rule, compare, parse_orders};
use serde_json::json;

/// Changes of the trip `t`, each written as `kind hold seat`.
fn feed(script: &str) -> Vec<FeedChange> {
    let change = |text: &str| {
        let [kind, hold, seat] = Vec::from_iter(text.split(' '))[..] else { panic!("{text}") };
        let (kind, state) = match kind {
            "held" => (ChangeKind::Held, SeatState::Held),
            "sold" => (ChangeKind::Confirmed, SeatState::Sold),
            "reacquired" => (ChangeKind::Reacquired, SeatState::Sold),
            "expired" => (ChangeKind::Expired, SeatState::Free),
            "cancelled" => (ChangeKind::Cancelled, SeatState::Free),
            "blocked" => (ChangeKind::Blocked, SeatState::Blocked),
            "out" => (ChangeKind::SwappedOut, SeatState::Free),
            "in" => (ChangeKind::SwappedIn, SeatState::Sold),
            _ => panic!("{text}"),
        };
        let hold_id = hold.repeat(16).into();
        let kind = kind.into();
        let state = state.into();
        FeedChange {
            trip_id: "t".into(),
            seat_names: vec![seat.into()],
            change: Some(Change { hold_id, kind, state, ..Default::default() }),
            ..Default::default()
        }
    };
    script.split_terminator(", ").map(change).collect()
}

/// The findings for orders that are written as `state seat…`.
fn findings(trip: &str, changes: &str, orders: &str) -> Vec<Rule> {
    let order = |(id, text): (usize, &str)| {
        let words = Vec::from_iter(text.split(' '));
        json!({"id": id, "trip": "t", "state": words[0], "seats": words[1..]})
    };
    let list = Vec::from_iter(orders.split_terminator(", ").enumerate().map(order));
    let parsed = parse_orders(&serde_json::to_vec(&list).unwrap()).unwrap();
    let comparison = compare(trip, &parsed, &feed(changes));
    assert_eq!(comparison.is_pending, trip == "t" && orders.contains("pending"));
    comparison.mismatches.into_iter().map(|(rule, _)| rule).collect()
}

#[test]
fn each_mismatch_gets_its_finding() {
    use Rule::*;
    let sold = "held a 1, sold a 1";
    let moved = "held a 1, sold a 1, out a 1, in a B1";
    let cases: &[(&str, &str, &[Rule])] = &[
        (sold, "paid 1", &[]),
        (sold, "refunded, paid 1", &[]),
        (moved, "paid B1", &[]),
        ("held a 1", "", &[]),
        ("held a 1", "pending", &[]),
        ("held a 1, sold a 1, cancelled a 1", "refunded 1", &[]),
        ("held a 1, expired a 1, reacquired a 1", "paid 1", &[]),
        ("held a 1, expired a 1, blocked x 1, held b 2, sold b 2", "paid 2", &[]),
        ("", "paid 1", &[PaidWithoutSeat]),
        ("held a 1", "paid 1", &[PaidWithoutSeat]),
        ("held a 1, expired a 1, blocked x 1", "paid 1", &[PaidWithoutSeat]),
        ("held a 1, sold a 1, cancelled a 1", "paid 1", &[PaidWithoutSeat]),
        (sold, "paid 1, paid 1", &[PaidWithoutSeat]),
        (sold, "paid 2, paid 1", &[PaidWithoutSeat]),
        (sold, "paid 1 2", &[PaidWithoutSeat]),
        (sold, "", &[SeatWithoutOrder]),
        (sold, "unpaid", &[SeatWithoutOrder]),
        (sold, "pending 1", &[SeatWithoutOrder]),
        ("held a 1, held b 2, held c 3, sold c 3", "paid 3", &[RetryUnderNewId]),
        ("held a 1, held b 2, expired a 1, expired b 2", "unpaid", &[RetryUnderNewId]),
        ("held a 1, sold a 1, held b 2, sold b 2", "paid 2", &[RetryUnderNewId, SeatWithoutOrder]),
        (moved, "paid 1", &[TicketForOldSeat]),
        (sold, "paid", &[TicketForOldSeat]),
        (sold, "refunded", &[RefundedButSold]),
        (moved, "unpaid, refunded 1", &[RefundedButSold]),
    ];
    for (changes, orders, expected) in cases {
        assert_eq!(findings("t", changes, orders), *expected, "{changes} with {orders}");
        assert_eq!(findings("other", changes, orders), []);
    }
}

#[test]
fn bad_order_lists_name_their_cause() {
    let order = r#"{"id": 7, "trip": "t", "state": "paid", "seats": ["1"], "price": 5}"#;
    assert_eq!(parse_orders(format!("\u{feff}[\r\n{order}\r\n]\r\n").as_bytes()).unwrap().len(), 1);
    let with = |from, to| format!("[{}]", order.replace(from, to));
    for (output, cause) in [
        (" \n".to_owned(), "the output is empty"),
        ("null".to_owned(), "invalid type: null"),
        ("<html>".to_owned(), "line 1 column 1"),
        (order.to_owned(), "print a JSON array"),
        (format!("[{order}"), "EOF"),
        ("[] []".to_owned(), "trailing characters"),
        (format!("[{order}, {order}]"), "order 7 is listed twice"),
        (with("trip", "tour"), "missing field `trip`"),
        (with("seats", "seat"), "has no `seats`"),
        (with("7", "7.5"), "`id` must be"),
        (with("7", r#""\u0000""#), "no control codes"),
        (with("paid", r"\u001b[2J\n\u202e"), r"unknown variant `\u{1b}[2J\n\u{202e}`"),
    ] {
        let error = parse_orders(output.as_bytes()).unwrap_err();
        assert!(error.contains(cause), "{output}: {error}");
    }
}

#[test]
fn bad_files_name_their_line() {
    let parse = |text: &str| Config::parse(Path::new("s.toml"), text).map_err(|e| e.to_string());
    let head = "start = 'a'\r\nbuy = 'b'\r\n";
    parse(&format!("{head}orders = 'c'\r\nskip = ['kill-leader']")).unwrap();
    assert!(parse(head).unwrap_err().contains("missing field `orders`"));
    for (line, cause) in [
        ("refund = ' '", "refund is empty"),
        ("ready = \"\\u0000\"", "NUL"),
        ("\"\\u001b\" = 1", r"unknown field `\u{1b}`"),
        ("payments = ''", "payments is empty"),
        ("parallel = 13", "expected 1 to 12"),
        ("idempotent_buy = 'yes'", "expected a boolean"),
        ("settle_ms = 0", "expected 100 to"),
        ("timeout_ms = 6000", "expected 6001 to"),
        ("skip = ['buy']", "expected one of lose-hold-reply"),
    ] {
        let error = parse(&format!("{head}orders = 'c'\n{line}")).unwrap_err();
        assert!(error.starts_with("s.toml:4: ") && error.contains(cause), "{line}: {error}");
    }
}

#[test]
fn a_phase_that_cannot_run_is_refused_with_the_reason() {
    let text =
        "start = 'a'\nbuy = 'b'\norders = 'c'\nskip = ['swap-after-sale', 'lose-hold-reply']";
    let select = |name: &str| {
        Config::parse(Path::new("s.toml"), text).unwrap().with_phases(&[name.to_owned()])
    };
    for name in ["last-seat", "cancel-in-payment", "kill-after-hold"] {
        select(name).unwrap();
    }
    for (name, cause) in [
        ("last-set", "expected one of buy, refund"),
        ("swap-after-sale", "listed in `skip`"),
        ("cancel-trip", "`skip` lists swap-after-sale"),
        ("lose-hold-and-swap", "`skip` lists lose-hold-reply"),
        ("shared-trip", "no `refund` command"),
        ("decline", "no `buy_declined` command"),
        ("journey", "no `buy_journey` command"),
        ("exchange", "no `exchange` command"),
    ] {
        let error = select(name).unwrap_err().to_string();
        assert!(error.contains(cause), "{name}: {error}");
    }
}
