//! Tests of seat ownership.

use proto::ids::{Legs, SeatNo};

use super::occupancy::Occupancy;

fn legs(from: u16, to: u16) -> Legs {
    Legs::new(from, to).expect("from is smaller")
}

/// The one-word path and the many-word path must agree with counting leg by leg.
#[test]
fn a_free_run_ends_at_the_next_claim_and_at_the_last_stop() {
    for leg_count in [1, 2, 5, 63, 64, 65, 118, 128] {
        let seat = SeatNo::new(1);
        for taken in 0..leg_count {
            let mut occupancy = Occupancy::new(3, leg_count);
            occupancy.take(seat, legs(taken, taken + 1), 7);
            for from in 0..leg_count {
                let to = leg_count.min(from + 3);
                let asked = legs(from, to);
                let free = !asked.contains(taken);
                assert_eq!(occupancy.is_free(seat, asked), free);
                let run = if taken < from { leg_count - taken - 1 } else { taken };
                if free {
                    assert_eq!(occupancy.free_run(seat, asked), run, "{asked} of {leg_count}");
                }
            }
        }
    }
}

/// The observable state of nine seats on some legs.
fn seen(occupancy: &Occupancy, asked: Legs) -> impl PartialEq + std::fmt::Debug + use<> {
    let of_seat = |seat: u32| {
        let free = occupancy.count_free(seat..9, asked);
        let seat = SeatNo::new(seat);
        let run = occupancy.is_free(seat, asked).then(|| occupancy.free_run(seat, asked));
        let words: Vec<_> = occupancy.words_of(seat).collect();
        (free, run, words, occupancy.claims_on(seat).collect::<Vec<_>>())
    };
    (0..9).map(of_seat).collect::<Vec<_>>()
}

#[test]
fn a_trip_behaves_the_same_with_and_without_its_table() {
    for leg_count in [1, 5, 64, 130] {
        let mut new = Occupancy::new(9, leg_count);
        let whole = legs(0, leg_count);
        let mut used = new.clone();
        let two = [0, 8].map(SeatNo::new);
        two.iter().for_each(|&seat| used.take(seat, whole, 3));
        two.iter().for_each(|&seat| used.give_back(seat, whole, 3));
        let spans = [whole, legs(0, 1), legs(leg_count - 1, leg_count)];
        let are_alike = |new: &Occupancy, used: &Occupancy| {
            assert!(new.heap_bytes() == 0 && used.heap_bytes() > 0);
            spans.iter().for_each(|&asked| assert_eq!(seen(new, asked), seen(used, asked)));
        };
        for (seat, taken) in [0, 4, 8].map(SeatNo::new).into_iter().zip(spans) {
            [&mut new, &mut used].into_iter().for_each(|one| one.take(seat, taken, 7));
            are_alike(&new, &used);
            [&mut new, &mut used].into_iter().for_each(|one| one.give_back(seat, taken, 7));
            are_alike(&new, &used);
        }
    }
}

#[test]
#[should_panic(expected = "cannot be freed by")]
fn a_sole_claim_cannot_be_released_by_another_owner() {
    let mut occupancy = Occupancy::new(9, 1);
    occupancy.take(SeatNo::new(4), legs(0, 1), 7);
    occupancy.give_back(SeatNo::new(4), legs(0, 1), 8);
}

#[test]
fn claims_are_sorted_by_leg_for_any_insertion_order() {
    let mut occupancy = Occupancy::new(1, 70);
    let seat = SeatNo::new(0);
    for (owner, from) in [(1, 40), (2, 0), (3, 69), (4, 20)] {
        occupancy.take(seat, legs(from, from + 1), owner);
    }
    let owners = |o: &Occupancy| o.claims_on(seat).map(|c| c.owner).collect::<Vec<_>>();
    assert_eq!(owners(&occupancy), [2, 4, 1, 3]);
    occupancy.give_back(seat, legs(20, 21), 4);
    occupancy.give_back(seat, legs(0, 1), 2);
    assert_eq!(owners(&occupancy), [1, 3]);
    occupancy.take(seat, legs(10, 30), 5);
    assert_eq!(owners(&occupancy), [5, 1, 3]);
    assert!(occupancy.is_free(seat, legs(0, 10)) && !occupancy.is_free(seat, legs(29, 31)));
    occupancy.give_back(seat, legs(69, 70), 3);
    occupancy.give_back(seat, legs(10, 30), 5);
    assert_eq!(owners(&occupancy), [1]);
    occupancy.give_back(seat, legs(40, 41), 1);
    assert_eq!(owners(&occupancy), [0; 0]);
    assert!(occupancy.is_free(seat, legs(0, 70)));
}

#[test]
#[should_panic(expected = "cannot be freed by")]
fn a_seat_is_given_back_by_its_owner_on_its_legs() {
    let mut occupancy = Occupancy::new(1, 70);
    occupancy.take(SeatNo::new(0), legs(3, 5), 1);
    occupancy.give_back(SeatNo::new(0), legs(3, 4), 1);
}
