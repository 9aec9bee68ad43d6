//! Whom a queue admits, how fast it moves and how often its users ask.

#[path = "../../gateway/src/waiting_room/pace.rs"]
mod pace;

use base::config::WaitingRoom;
use base::time::Time;
use gateway::testing::last_admitted;

use self::pace::{Allowance, PollPace};

#[test]
fn admission_stops_when_the_seats_are_promised() {
    let waiting = [(1, 2), (3, 4), (4, 1)];
    for (seats, last) in [(-1, None), (0, None), (2, Some(1)), (3, Some(3)), (7, Some(4))] {
        assert_eq!(last_admitted(&waiting, seats), last);
    }
}

#[test]
fn the_rate_does_not_depend_on_the_number_of_rounds() {
    for (rate, step_ms) in [(1, 500), (90, 500), (90, 20), (6000, 750)] {
        let mut used_until_us = 0;
        let mut admitted = 0;
        for now in (0..=600_000).step_by(step_ms) {
            let allowance = Allowance::new(Some(rate), used_until_us, Time(now + 1));
            used_until_us = allowance.used_until_us(allowance.users as usize);
            admitted += allowance.users;
        }
        assert_eq!(admitted, i64::from(rate) * 10);
    }
}

#[test]
fn an_idle_queue_saves_one_second_of_its_rate() {
    assert_eq!(Allowance::new(Some(600), 0, Time(3_600_000)).users, 11);
}

#[test]
fn users_further_back_ask_less_often() {
    let after = |rate, position| PollPace::new(&WaitingRoom::default(), rate, 0).after_ms(position);
    assert_eq!([0, 5001, 100_000].map(|at| after(None, at)), [2000, 10_000, 60_000]);
    assert_eq!(after(Some(60), 31), 30_000);
}

#[test]
fn a_slow_queue_is_asked_less_often_except_at_its_front() {
    let after = |position, ms| PollPace::new(&WaitingRoom::default(), None, ms).after_ms(position);
    assert_eq!([1000, 20_000, 3_600_000].map(|ms| after(1001, ms)), [2000, 10_000, 30_000]);
    assert_eq!(after(50, 3_600_000), 2000);
}
