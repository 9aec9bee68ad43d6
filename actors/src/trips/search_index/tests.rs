use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use super::*;

fn mix(number: u32) -> u32 {
    xxh3_64(&number.to_le_bytes()) as u32
}

fn keys_of(buyers: impl IntoIterator<Item = u32>) -> SearchKeys {
    let keys = BTreeSet::from_iter(buyers.into_iter().map(|buyer| SearchKey(mix(buyer))));
    SearchKeys { keys: keys.into_iter().collect(), has_bookings: true }
}

/// Returns the number of steps.
fn sweep(index: &mut SearchIndex) -> usize {
    index.sweep_step();
    let mut steps = 1;
    while index.sweep.is_some() {
        index.sweep_step();
        steps += 1;
    }
    steps
}

/// The table is large enough for sweeps of several steps, between which labels are retired.
#[test]
fn it_finds_exactly_the_trips_of_a_key_while_labels_are_retired_and_reused() {
    const TRIPS: u32 = 1_500;
    const BUYERS: u32 = 20_000;
    let mut draws = 1_000_000..;
    let mut draw = |below: u32| mix(draws.next().unwrap()) % below;
    let mut index = SearchIndex::default();
    let mut model = BTreeMap::<u32, Vec<SearchKey>>::new();
    let mut unfinished_sweeps = 0;
    for step in 0..8_000 {
        let number = draw(TRIPS);
        match (model.get_mut(&number), draw(8)) {
            (Some(_), 0) => {
                index.remove_trip(number);
                model.remove(&number);
            }
            (Some(keys), 1..=3) => {
                let new = keys_of([draw(BUYERS), 0]).keys;
                index.add_keys(number, &new);
                keys.extend(new);
            }
            _ => {
                let keys = keys_of((0..draw(120)).map(|_| draw(BUYERS)));
                index.add_trip(number);
                index.set_keys(number, &keys);
                model.insert(number, keys.keys);
            }
        }
        if step % 20 == 0 {
            index.sweep_step();
            unfinished_sweeps += usize::from(index.sweep.is_some());
        }
        if step % 100 == 0 {
            for key in keys_of([0, draw(BUYERS)]).keys {
                let owners = model.iter().filter(|(_, keys)| keys.contains(&key));
                assert_eq!(index.find(key), owners.map(|(&number, _)| number).collect(), "{step}");
            }
        }
    }
    assert!(unfinished_sweeps > 0 && index.unknown().is_empty());
    assert!((1_025..2 * TRIPS as usize).contains(&index.labels.owners.len()));
}

#[test]
fn a_key_takes_under_five_bytes_which_return_in_bounded_steps() {
    let mut index = SearchIndex::default();
    for number in 0..1_000 {
        index.set_keys(number, &keys_of(number * 200..(number + 1) * 200));
    }
    assert!(index.table.heap_bytes() < 5 * 200_000, "{}", index.table.heap_bytes());

    index.set_keys(0, &keys_of(0..200));
    assert!(index.labels.retired.is_empty(), "the same keys keep their label");

    (1..1_000).for_each(|number| index.remove_trip(number));
    assert_eq!(sweep(&mut index), 200_000_usize.div_ceil(SWEEP_STEP_ENTRIES));
    assert_eq!(index.table.len(), 200);
    assert!(index.table.heap_bytes() < 32 << 10);
}

#[test]
fn the_sales_of_one_buyer_do_not_fill_a_bucket() {
    let mut index = SearchIndex::default();
    let reseller = keys_of([7]).keys;
    (0..10).for_each(|number| index.set_keys(number, &keys_of([])));
    (0..10_000).for_each(|sale| index.add_keys(sale % 10, &reseller));
    assert!(index.table.len() <= 64, "{}", index.table.len());
    assert_eq!(index.find(reseller[0]), (0..10).collect());
}
