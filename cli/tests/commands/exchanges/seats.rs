//! Changes of seats that are checked on their combined effect, and seats that are not on sale.

use super::{book, live};
use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_party_moves_along_its_row_by_one_seat() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout ~/first-class.txt");
    book(&operator, "t", 1, "1A 1B --buyer ann");
    operator.script("swap t #1 --give 1A,1B --take 1B,1C");
    assert_eq!(live(&operator), ["t confirmed ann 1B 1C"]);
    operator.script("exchange t #1 1C 1D");
    assert_eq!(live(&operator), ["t confirmed ann 1C 1D"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_parties_of_a_full_coach_trade_seats() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout ~/four-seats.txt");
    book(&operator, "t", 1, "1A 2A --buyer ann");
    book(&operator, "t", 2, "1B 2B --buyer bob");
    operator.script(
        "swap t #1 --give 2A --take 1B | 4
        swap t #1 --give 2A --take 1B --with #1 | 2 | another hold or booking
        swap t #1 --give 2A --take 1B --with #9 | 3 | the other party: | !batch
        swap t #1 --give 2A --take 1B --with #2 --id #3 | 0 | traded | other fence | !replayed
        swap t #1 --give 2A --take 1B --with #2 --id #3 | 0 | replayed",
    );
    assert_eq!(live(&operator), ["t confirmed ann 1A 1B", "t confirmed bob 2A 2B"]);
    operator.script("swap t #1 --give 1A,1B --take 1B,2B --with #2");
    assert_eq!(live(&operator), ["t confirmed ann 1B 2B", "t confirmed bob 1A 2A"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn staff_move_a_booking_to_a_blocked_seat_or_one_of_the_counter() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout ~/four-seats.txt
        block t 2A --reason house
        channel set t counter 2B",
    );
    book(&operator, "t", 1, "1A --buyer ann");
    operator.script(
        "exchange t #1 2A | 4
        exchange t #1 2A --take-blocked --id #2 | 0 | t confirmed 2A
        blocks t | 0 | !house
        exchange t #2 2B | 4 | --channel
        exchange t #2 2B --channel counter --id #3
        lookup t #3 | 0 | channel counter",
    );
    assert_eq!(live(&operator), ["t confirmed ann 2B"]);
    operator.script("exchange t #3 1B --channel= --id #4\nlookup t #4 | 0 | seats 1B | !counter");
}
