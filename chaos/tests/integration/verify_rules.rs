//! Tests of each rule on short histories.

use std::path::Path;

use seatgrid_chaos::verify::{read, verify};

/// Verifies a script with one `KIND HOLD FROM-UNTIL [FIELDS]` call per line, and returns the
/// contradictions. The default is seat 4 on legs 0 to 2.
fn contradictions(text: &str) -> Vec<String> {
    let mut lines = String::from("{\"history\":1,\"complete\":true}\n");
    for call in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        lines += &line(call);
    }
    let history = read::read(Path::new("story"), lines.as_bytes()).unwrap();
    let verdict = verify(&history);
    verdict.contradictions.iter().map(|found| format!("{}: {}", found.rule, found.text)).collect()
}

fn line(call: &str) -> String {
    let mut words = call.split_whitespace();
    let mut word = || words.next().unwrap();
    let what = word();
    let hold = word();
    let time = word();
    let (kind, outcome, code) = match what.split('!').collect::<Vec<_>>()[..] {
        [what, code] => (what.trim_end_matches('?'), "refused", code),
        _ if what.ends_with('?') => (what.trim_end_matches('?'), "unknown", ""),
        _ => (what, "ok", ""),
    };
    let (from, until) = time.split_once('-').unwrap();
    let more: String = words.map(|field| format!(",{field}")).collect();
    let seats = if more.contains("\"seats\"") { "" } else { ",\"seats\":[4]" };
    let legs = if more.contains("\"legs\"") { "" } else { ",\"legs\":[0,2]" };
    format!(
        "{{\"kind\":\"{kind}\",\"outcome\":\"{outcome}\",\"code\":\"{code}\",\"trip\":\"t\",\"hold\":\"{hold}\",\
         \"invoked_us\":{from},\"completed_us\":{until}{seats}{legs}{more}}}\n"
    )
}

/// A hold that was granted at a position and a log time.
fn granted(hold: &str, time: &str, position: u64, at_ms: u64) -> String {
    let ends_ms = at_ms + 1_000;
    format!(
        "hold {hold} {time} \"position\":{position} \"fence\":{position} \"ttl_ms\":1000 \
         \"expires_at_ms\":{ends_ms}\n"
    )
}

#[track_caller]
fn fine(text: &str) {
    assert_eq!(contradictions(text), Vec::<String>::new());
}

#[track_caller]
fn wrong(text: &str, expected: &[&str]) {
    let found = contradictions(text);
    for expected in expected {
        assert!(found.iter().any(|found| found.contains(expected)), "{expected}\n{found:#?}");
    }
}

#[test]
fn a_seat_that_comes_back_may_be_sold_again() {
    fine(
        &(granted("a", "10-20", 10, 5_000)
            + "release a 30-40 \"position\":11\n"
            + &granted("b", "50-60", 12, 5_100)
            // Hold b has expired in log time.
            + &granted("c", "70-80", 13, 6_100)
            + "confirm c 90-95 \"position\":14 \"fence\":13\n"),
    );
}

#[test]
fn a_seat_has_one_owner_at_a_time() {
    let a = granted("a", "10-20", 10, 5_000);
    let b = granted("b", "50-60", 12, 5_999);
    wrong(
        &(a.clone() + &b),
        &[
            "one_owner: trip t, seat 4, leg 0: hold a (line 2",
            "neither released nor expired",
            "linearizable",
        ],
    );
    let late = granted("b", "50-60", 12, 9_000);
    let confirmed = a + "confirm a 30-40 \"position\":11 \"fence\":10\n" + &late;
    wrong(
        &confirmed,
        &["confirmed before it expired", "hold a (line 2, granted at position 10, fence 10) owns"],
    );
    let elsewhere = late.replace("\"position\":12", "\"legs\":[2,3] \"position\":12");
    fine(&confirmed.replace(&late, &elsewhere));
}

#[test]
fn a_hold_may_have_ended_if_the_reply_was_lost() {
    let a = granted("a", "10-20", 10, 5_000);
    let b = granted("b", "50-60", 12, 5_500);
    fine(&(a.clone() + "release? a 30-40\n" + &b));
    // An unanswered call cannot take effect before it was sent.
    let asked_later = a.clone() + &b + "release? a 70-80\n";
    wrong(&asked_later, &["one_owner", "linearizable"]);
    // An untracked operation also explains the second grant.
    fine(&(a.clone() + "other? a 30-40\n" + &b));
    // An unknown release does not end a booking.
    wrong(
        &(a + "confirm a 22-25 \"position\":11 \"fence\":10\nrelease? a 30-40\n" + &b),
        &["one_owner", "linearizable"],
    );
}

#[test]
fn a_late_confirm_takes_the_seats_again_or_loses_them() {
    let a = granted("a", "10-20", 10, 5_000);
    let b = granted("b", "50-60", 12, 6_500);
    let again = "confirm a 70-80 \"position\":14 \"fence\":14 \"reacquired\":true\n";
    fine(&(a.clone() + &b + "release b 62-65 \"position\":13\n" + again));
    // Hold b may also have expired, unless a later grant precedes its deadline.
    fine(&(a.clone() + &b + again));
    let soon =
        granted("z", "85-90", 15, 7_000).replace("\"position\"", "\"seats\":[5] \"position\"");
    wrong(&(a.clone() + &b + again + &soon), &["one_owner"]);
    // The confirm cannot be in time: an earlier grant has a log time after the deadline.
    let in_time = "confirm a 70-80 \"position\":14 \"fence\":10\n";
    wrong(&(a + &b + in_time), &["lifecycle", "500 ms of log time", "linearizable"]);
}

#[test]
fn an_extension_moves_the_end() {
    let a = granted("a", "10-20", 10, 5_000);
    let extended = "extend a 30-40 \"position\":11 \"expires_at_ms\":8000\n";
    wrong(
        &(a.clone() + extended + &granted("b", "50-60", 12, 6_500)),
        &["one_owner", "linearizable"],
    );
    fine(&(a + extended + &granted("b", "50-60", 12, 8_000)));
}

#[test]
fn a_cancelled_booking_is_free() {
    let sold = granted("a", "10-20", 10, 5_000) + "confirm a 30-40 \"position\":11 \"fence\":10\n";
    let b = granted("b", "70-80", 13, 5_500) + "confirm b 90-95 \"position\":14 \"fence\":13\n";
    fine(&(sold.clone() + "cancel a 50-60 \"position\":12\n" + &b));
    wrong(&(sold + &b), &["sold_once: trip t, seat 4, leg 0: sold to hold a (line 3", "one_owner"]);
}

#[test]
fn a_call_is_ordered_after_earlier_answers() {
    let a = granted("a", "10-20", 10, 5_000);
    let b = granted("b", "30-40", 9, 5_000);
    let elsewhere = b.replace("\"position\"", "\"seats\":[5] \"position\"");
    wrong(&(a.clone() + &elsewhere), &["real_time: trip t, shard 0: line 3 was sent after line 2"]);
    // At the same time either may come first.
    fine(&(a + &elsewhere.replace("30-40", "15-40")));
}

#[test]
fn fences_differ_and_log_time_does_not_run_back() {
    let a = granted("a", "10-20", 10, 5_000);
    let same =
        granted("b", "15-30", 10, 5_000).replace("\"position\"", "\"seats\":[5] \"position\"");
    wrong(
        &(a.clone() + &same),
        &["fences: holds a (line 2) and b (line 3) of shard 0 both have fence 10"],
    );
    let back =
        granted("b", "30-40", 11, 4_000).replace("\"position\"", "\"seats\":[5] \"position\"");
    wrong(
        &(a.clone() + &back),
        &["log_time: shard 0: the grant at position 10 (line 2)", "1000 ms earlier"],
    );
    wrong(
        &(a + "confirm a 30-40 \"position\":11 \"fence\":9\n"),
        &["fences: hold a was granted with fence 10"],
    );
}

#[test]
fn the_same_request_has_the_same_answer() {
    let a = granted("a", "10-20", 10, 5_000);
    let again = |fields: &str| a.clone() + &format!("hold a 30-40 \"again\":true {fields}\n");
    fine(&again("\"position\":10 \"fence\":10 \"ttl_ms\":1000 \"expires_at_ms\":6000"));
    wrong(
        &again("\"position\":11 \"fence\":11 \"ttl_ms\":1000"),
        &["same_answer", "with fence 11 instead of 10"],
    );
    wrong(
        &(a.clone() + "hold!SEAT_TAKEN a 30-40 \"position\":10\n"),
        &["same_answer", "refused with SEAT_TAKEN"],
    );
    // Another grant fixes the log time. Outcomes may be evicted after a minute.
    let told = |at_ms: u64| {
        let later = granted("b", "90-95", 12, at_ms);
        let released = "release a 50-60 \"position\":11\n";
        let again = "release!UNKNOWN_HOLD a 70-80 \"again\":true \"position\":11\n";
        a.clone() + released + later.trim_end() + " \"seats\":[5]\n" + again
    };
    fine(&told(65_000));
    wrong(
        &told(64_999),
        &[
            "same_answer",
            "lifecycle: trip t: the release of hold a (line 5) was refused, with UNKNOWN_HOLD",
        ],
    );
    // A separate request on the same hold may be refused.
    let released = a + "release a 50-60 \"position\":11\n";
    fine(&(released + "release!HOLD_RELEASED a 70-80 \"position\":11\n"));
}

#[test]
fn the_states_of_a_hold_follow_each_other() {
    let a = granted("a", "10-20", 10, 5_000);
    let confirm = "confirm a 30-40 \"position\":11 \"fence\":10\n";
    wrong(
        &(a.clone() + confirm + "release a 50-60 \"position\":12\n"),
        &[
            "lifecycle: trip t: the confirm of hold a (line 3) was acknowledged, and so was its release (line 4)",
        ],
    );
    wrong("confirm x 30-40\n", &["but the hold was never requested"]);
    wrong(
        &(a.clone() + "confirm!HOLD_RELEASED a 30-40 \"position\":10\n"),
        &["with HOLD_RELEASED, but no release was requested"],
    );
    fine(&(a.clone() + "release? a 22-25\nconfirm!HOLD_RELEASED a 30-40 \"position\":11\n"));
    wrong(
        &(a + "confirm!HOLD_EXPIRED a 30-40 \"position\":10 \"at_ms\":5900\n"),
        &["with HOLD_EXPIRED, 100 ms before its deadline"],
    );
}

#[test]
fn an_outage_postpones_a_deadline_only_as_far_as_stated() {
    let calls = |postponed_to_ms: u64| {
        granted("a", "10-20", 10, 5_000)
            + &granted("z", "30-40", 11, 7_000)
                .replace("\"position\"", "\"legs\":[2,3] \"position\"")
            + "hold!SEAT_TAKEN b 50-60 \"position\":11\n"
            + &format!("release a 70-80 \"position\":12 \"postponed_to_ms\":{postponed_to_ms}\n")
    };
    fine(&calls(7_001));
    for postponed_to_ms in [0, 7_000] {
        wrong(&calls(postponed_to_ms), &["lifecycle", "refusals", "linearizable"]);
    }
}

#[test]
fn the_header_can_leave_postponed_deadlines_open() {
    let calls = line(&granted("a", "10-20", 10, 5_000)) + &line("confirm a 30-40 \"at_ms\":9000");
    for deadlines_move in [true, false] {
        let text = format!("{{\"history\":1,\"deadlines_move\":{deadlines_move}}}\n{calls}");
        let history = read::read(Path::new("story"), text.as_bytes()).unwrap();
        assert_eq!(verify(&history).contradictions.is_empty(), deadlines_move);
    }
}

#[test]
fn seat_taken_requires_a_possible_owner() {
    let refused = "hold!SEAT_TAKEN b 50-60 \"position\":11\n";
    wrong(refused, &["refusals: trip t: hold b (line 2) was refused at position 11"]);
    let a = granted("a", "10-20", 10, 5_000);
    fine(&(a.clone() + refused));
    let released = a.clone() + "release a 30-40 \"position\":11\n" + refused;
    wrong(&released, &["refusals", "linearizable"]);
    // An unanswered hold may own the seat.
    fine(&(released + "hold? c 42-45\n"));
    // So may a hold whose seats an untracked operation changed.
    let x = granted("x", "1-5", 9, 4_900).replace("\"position\"", "\"seats\":[5] \"position\"");
    fine(&(x + "other x 6-9 \"seats\":[5]\n" + refused));
    // Another grant shows that the hold has expired.
    let later =
        granted("z", "30-40", 11, 6_000).replace("\"position\"", "\"seats\":[5] \"position\"");
    wrong(&(a.clone() + &later + refused), &["refusals"]);
    // Unless it may have been confirmed.
    fine(&(a + "confirm? a 22-25\n" + &later + refused));
}

#[test]
fn seats_are_granted_together_or_not_at_all() {
    // Each seat by itself is fine: seat 4 of x goes before y, seat 5 after it.
    let text = "hold x 10-90 \"seats\":[4,5]\nhold y 20-30 \"seats\":[5]\nrelease y 40-50 \"seats\":[5]\n\
                hold w 60-70 \"seats\":[4] \"ttl_ms\":1000 \"expires_at_ms\":9000\n\
                confirm w 72-75 \"seats\":[4]\nconfirm x 92-95 \"seats\":[4,5]\n";
    wrong(text, &["sold_once", "linearizable"]);
}

/// After a swap, granting a hold's original seats to another buyer does not end it.
#[test]
fn swapped_holds_are_not_checked() {
    let exchanged = granted("x", "1-5", 10, 100) + "other x 6-9 \"seats\":[5]\n";
    let others = granted("y", "12-14", 30, 300);
    for then in ["confirm x 20-24", "release x 20-24", "extend x 20-24 \"expires_at_ms\":1500"] {
        fine(&(exchanged.clone() + &others + then));
    }
    let booked = "confirm x 20-24\n".to_owned();
    fine(&(exchanged.clone() + &others + &booked + "cancel x 26-30"));
    fine(&(exchanged + &others + "confirm x 20-24 \"reacquired\":true"));
}
