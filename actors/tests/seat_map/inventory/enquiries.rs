//! A summary answers like the active trip at any time, and both agree with what a hold then gets.

use proto::ids::{Legs, Timestamp, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::world::World;
use crate::venue::*;

/// A seller and a party that change with every turn.
fn enquiry(map: &SeatMap, turn: usize, legs: Legs) -> Enquiry {
    let mut options = HoldOptions::default();
    if turn.is_multiple_of(3) {
        options.channel = "agent".into();
    }
    match map.fare_classes(map.clock(), legs).get(turn % 7) {
        Some(status) => options.fare_class.clone_from(&status.class.name),
        None => options.cheapest_class = turn.is_multiple_of(2),
    }
    options.override_rules = turn.is_multiple_of(11) && !options.cheapest_class;
    let party_size = 1 + (turn % 5) as u32;
    let mut enquiry = Enquiry { seller: Some(options.into()), party_size, ..Enquiry::default() };
    if turn.is_multiple_of(4) {
        let name = |stop: u16| map.trip().stops[usize::from(stop)].name.to_string();
        enquiry.from_stop = name(legs.from());
        enquiry.to_stop = name(legs.to());
    } else {
        enquiry.legs = Span::Legs(legs);
    }
    enquiry
}

/// What a hold of this many places in the zone gets now.
fn try_hold(
    map: &SeatMap,
    enquiry: &Enquiry,
    legs: Legs,
    zone: ZoneNo,
    quantity: u32,
) -> Result<(), Refusal> {
    let is_numbered = map.layout().zones()[zone.index()].kind == ZoneKind::Numbered;
    let buyer = buyer("enquirer");
    let zone = ZoneRef::Number(zone);
    let legs = Span::Legs(legs);
    let body = if is_numbered {
        CommandBody::HoldBest(HoldBest {
            buyer,
            quantity,
            zone: Some(zone),
            required: Attributes::NONE,
            wanted: Attributes::NONE,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Required,
            legs,
            ttl_ms: 0,
        })
    } else {
        CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms: 0 })
    };
    let options = enquiry.seller.as_deref().cloned().unwrap_or_default();
    let command = Command {
        id: id(u64::MAX).into(),
        body: as_seen(map, body.with_options(options).unwrap()),
    };
    map.dry_run(&command).map(drop)
}

impl World {
    pub(crate) fn check_enquiry(&self, map: &SeatMap, turn: usize, legs: Legs) {
        let enquiry = &enquiry(map, turn, legs);
        let summary = Summary::of(map);
        for later_ms in [0, 700, 5_000, 1 << 40] {
            let at: Timestamp = map.clock().plus_ms(later_ms);
            assert_eq!(summary.enquire(at, enquiry), map.enquire(at, enquiry), "{enquiry:?}");
        }
        match summary.enquire(map.clock(), enquiry) {
            Ok(answer) => self.check_answer(map, enquiry, &answer),
            Err(refusal) if enquiry.from_stop.is_empty() => {
                let held = try_hold(map, enquiry, legs, ZoneNo::new(0), 1);
                assert!(held.is_err(), "{refusal:?} for {enquiry:?}");
                self.note("enquiry: refused like the hold", held == Err(refusal));
            }
            Err(_) => {}
        }
    }

    fn check_answer(&self, map: &SeatMap, enquiry: &Enquiry, answer: &EnquiryAnswer) {
        let legs = answer.legs;
        let options = enquiry.seller.as_deref().unwrap();
        let is_open = answer.sale == SaleStatus::Open;
        if is_open {
            // `availability.rs` compares these two with brute force.
            let by_zone = map.availability(map.clock(), legs, options).unwrap().by_zone;
            assert_eq!(Vec::from_iter(answer.zones.iter().map(|it| it.available)), by_zone);
            let classes = map.fare_classes_for(map.clock(), legs, options).unwrap();
            let counts = answer.classes.iter().map(|it| it.available);
            assert!(counts.eq(classes.iter().map(|it| it.available)), "{answer:?}");
        }
        for (zone, places) in (0..).map(ZoneNo::new).zip(&answer.zones) {
            let held = try_hold(map, enquiry, legs, zone, enquiry.party_size);
            let expected = is_open && places.together.unwrap();
            assert_eq!(held.is_ok(), expected, "{held:?} after {answer:?} for {enquiry:?}");
            let one_more = try_hold(map, enquiry, legs, zone, places.available + 1);
            assert!(one_more.is_err(), "{answer:?} for {enquiry:?}");
            self.note("enquiry: together", expected && enquiry.party_size > 1);
            let has_room = is_open && places.available >= enquiry.party_size;
            self.note("enquiry: enough places, but apart", has_room && !expected);
            self.note("enquiry: one more is refused", is_open && places.available > 0);
            if map.layout().zones()[zone.index()].kind == ZoneKind::Numbered {
                self.check_seats(map, legs, zone, places);
            }
        }
    }

    fn check_seats(&self, map: &SeatMap, legs: Legs, zone: ZoneNo, places: &ZonePlaces) {
        let seats = map.layout().seats().iter().zip(map.view().seats(legs));
        let states = Vec::from_iter(seats.filter(|(it, _)| it.zone == zone).map(|(_, it)| it));
        let count = |state| states.iter().filter(|&&it| it == state).count() as u32;
        let blocked = count(Some(Class::Blocked));
        assert_eq!(places.free, count(None));
        assert_eq!(places.taken, states.len() as u32 - places.free - blocked);
        self.note("enquiry: with blocks", blocked > 0);
    }
}
