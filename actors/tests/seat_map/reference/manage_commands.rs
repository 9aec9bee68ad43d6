//! Generators for the commands and options of cluster version 3.

use std::sync::Arc;

use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proto::ids::{SeatNo, Timestamp, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, buyer, fence, id, setting};

const CHANNELS: [&str; 2] = ["agent", "office"];

/// Every set of options that is generated.
pub(crate) fn all_options() -> [HoldOptions; 4] {
    let all = Attributes::KEPT.bits();
    [("", 0), ("", all), (CHANNELS[0], 0), (CHANNELS[1], all)].map(|(channel, entitlements)| {
        let mut options = HoldOptions::default();
        options.channel = channel.into();
        options.entitlements = entitlements;
        options
    })
}

pub(crate) fn overriding(mut options: HoldOptions, flags: [bool; 2]) -> HoldOptions {
    [options.after_close, options.override_buyer_limit] = flags;
    options
}

pub(crate) fn after_departure(mut options: HoldOptions) -> HoldOptions {
    options.after_departure = true;
    options
}

pub(crate) fn options_of(body: &CommandBody) -> HoldOptions {
    let has = |options: &HoldOptions| {
        let with = body.base().clone().with_options(options.clone());
        with.and_then(|with| with.with_conditions(body.conditions().clone())).as_ref() == Ok(body)
    };
    let all = all_options().into_iter().chain(all_options().map(after_departure));
    let flags = [[false, false], [true, false], [false, true], [true, true]];
    all.flat_map(|options| flags.map(|it| overriding(options.clone(), it))).find(has).unwrap()
}

pub(crate) fn manage() -> impl Strategy<Value = Manage> {
    let entitlements = select(vec![Attributes::NONE, Attributes::KEPT]);
    let transfer =
        (id(), buyer(), fence(), entitlements).prop_map(|(hold, buyer, fence, entitlements)| {
            let mut transfer = Transfer::new(hold, buyer);
            transfer.fence = fence;
            transfer.entitlements = entitlements;
            Manage::Transfer(transfer)
        });
    prop_oneof![
        30 => update(),
        20 => channel(),
        15 => transfer,
        1 => Just(Manage::CancelTrip),
        1 => any::<(bool, bool)>().prop_map(|(archive, force)| Manage::Delete { archive, force }),
    ]
}

fn channel() -> impl Strategy<Value = Manage> {
    let seats = subsequence((0..10).map(|n| format!("S{n}")).collect::<Vec<_>>(), 0..4);
    let quota = option::of((select(vec!["main", "floor"]), 1..4_u32));
    let release = select(vec![0, 0, START_MS + 100_000]);
    (select(&CHANNELS[..]), seats, quota, release).prop_map(|(name, seats, quota, release)| {
        let mut channel = Channel::default();
        channel.name = name.into();
        channel.release_at_ms = release;
        match quota {
            Some((zone, quota)) => {
                channel.zone = zone.into();
                channel.quota = quota;
            }
            None => channel.seats = seats,
        }
        Manage::SetChannel(channel)
    })
}

fn update() -> impl Strategy<Value = Manage> {
    let stops = option::weighted(0.3, stops());
    let rules = option::weighted(0.4, rules());
    let parts =
        (stops, rules, option::of(layout()), option::weighted(0.3, 0..7_u32), any::<bool>());
    parts.prop_map(|(stops, rules, layout, capacity, force)| {
        let mut update = Box::<Update>::default();
        update.stops = stops;
        update.rules = rules;
        update.layout = layout;
        update.force = force;
        update.capacities.extend(capacity.map(|capacity| ("floor".into(), capacity)));
        Manage::Update(update)
    })
}

fn stops() -> impl Strategy<Value = Box<[Stop]>> {
    let names = subsequence(vec!["first", "0", "0b", "1", "2", "3", "70"], 4..=7);
    (names, 0..20_u64).prop_map(|(names, closed)| {
        let stop = |(at, name)| Stop {
            name: format!("stop {name}").into(),
            arrives_at: None,
            departs_at: Some(Timestamp::from_unix_ms(START_MS + at * 200_000)),
            boarding: at != closed,
            alighting: at != closed,
        };
        (0..).zip(names).map(stop).collect()
    })
}

fn rules() -> impl Strategy<Value = (Rules, TripPolicy)> {
    let flags = (prop::bool::weighted(0.1), any::<bool>(), any::<bool>());
    (setting(), 20_000..60_000_u64, flags).prop_map(|(setting, ttl_default_ms, flags)| {
        let mut policy = TripPolicy::default();
        policy.close_at_departure = flags.0;
        policy.companion_needs_accessible = flags.1;
        policy.entitlements = if flags.2 { Attributes::KEPT.bits() } else { 0 };
        (Rules { ttl_default_ms, ..setting.open().rules }, policy)
    })
}

/// A vehicle with the same zone names, and with other numbers, rows and ranks.
fn layout() -> impl Strategy<Value = Arc<Layout>> {
    let ranks = option::of(prop::collection::vec(0..4_u16, 12));
    (7..13_u32, 0..3_u32, 1..5_usize, 0..2_u16, ranks).prop_map(
        |(count, shift, width, turn, ranks)| {
            let standing = ZoneKind::GeneralAdmission { capacity: 4 };
            let zones =
                [("main", ZoneKind::Numbered), ("floor", standing), ("first", ZoneKind::Numbered)];
            let mut zones = zones.map(|(name, kind)| ZoneSpec { name: name.into(), kind }).to_vec();
            zones.rotate_right(turn.into());
            let seat = |number: u32| SeatSpec {
                name: format!("S{}", (number + shift) % 12).into(),
                zone: ZoneNo::new((turn + if number < 8 { 0 } else { 2 }) % 3),
                deck: u8::from(number > 5),
                attributes: match number {
                    2 => Attributes::COMPANION,
                    3 => Attributes::ACCESSIBLE,
                    5 | 9 => Attributes::TABLE,
                    _ => Attributes::WINDOW,
                },
            };
            let places: Vec<_> = (0..count).map(|seat| Some(SeatNo::new(seat))).collect();
            let rows = places.chunks(width).map(Vec::from).collect();
            let spec = LayoutSpec { zones, seats: (0..count).map(seat).collect(), rows };
            Arc::new(Layout::ranked(spec, ranks.unwrap_or_default()).unwrap())
        },
    )
}
