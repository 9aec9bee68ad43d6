//! One seeded run: the trip, its replica, and the checks that follow every command.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{CommandId, HoldId, Legs};
use seatgrid_actors::seat_map::*;

use super::classes::{Classes, Entry};
use super::generate::{self, Dice};
use super::parts::Stage;
use super::scene::{Record, Scene, each_leg};
use crate::plan_check::{assert_follows, is_refused};
use crate::promises;
use crate::store::Store;
use crate::venue::*;

/// A restore takes longer than all other checks of a command.
const RESTORE_INTERVAL: usize = 10;

pub(crate) struct World {
    pub(crate) venue: Venue,
    /// Restarts from its snapshot after each update and every [`RESTORE_INTERVAL`] commands.
    replica: SeatMap,
    store: Arc<Store>,
    pub(crate) dice: Dice,
    /// The trip after the last command.
    pub(crate) scene: Scene,
    /// The last live state of each record since the last update.
    pub(crate) known: BTreeMap<HoldId, Record>,
    /// All holds, bookings and blocks so far, oldest first.
    pub(crate) ids: Vec<HoldId>,
    pub(crate) parts: BTreeMap<HoldId, Stage>,
    /// The commands that succeeded or were refused because of a pinned part.
    pub(crate) sent: Vec<(Command, Outcome)>,
    /// The options of each hold command.
    pub(crate) options: BTreeMap<CommandId, HoldOptions>,
    pub(crate) seen: RefCell<BTreeMap<String, u32>>,
    /// Printed if a check fails.
    trace: Vec<(Command, Outcome)>,
    seed: u64,
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("seed {}, after {} commands. The last ones:", self.seed, self.trace.len());
            self.trace.iter().rev().take(2).rev().for_each(|step| println!("{step:?}"));
        }
    }
}

impl World {
    pub(crate) fn new(seed: u64) -> Self {
        let mut venue = Venue::new(generate::layout(0).spec().clone(), 5);
        venue.guards_names = true;
        let store = Arc::<Store>::default();
        venue.map = store.restored(&venue.map);
        venue.map.configure(settings());
        venue.ok(update(|update| update.layout = Some(generate::layout(0))));
        store.restored(&venue.map);
        Self {
            scene: Scene::of(&venue.map, &Classes::default()),
            replica: venue.map.clone(),
            venue,
            store,
            dice: Dice::new(seed),
            known: BTreeMap::new(),
            ids: Vec::new(),
            parts: BTreeMap::new(),
            sent: Vec::new(),
            options: BTreeMap::new(),
            seen: RefCell::default(),
            trace: Vec::new(),
            seed,
        }
    }

    pub(crate) fn note(&self, situation: &str, happened: bool) {
        if happened {
            *self.seen.borrow_mut().entry(situation.to_owned()).or_default() += 1;
        }
    }

    pub(crate) fn options_of(&self, command: &Command) -> HoldOptions {
        self.options.get(&command.id).cloned().unwrap_or_default()
    }

    pub(crate) fn step(&mut self) {
        let pause_ms = if self.dice.one_in(40) { 3000 } else { self.dice.below(100) };
        self.venue.now = self.venue.now.plus_ms(pause_ms.into());
        let command = self.next_command();
        // The command meets the trip as it is after expiry and offers.
        let mut swept = self.venue.clone();
        swept.apply(&Command { id: command.id, body: CommandBody::Expire }).unwrap();
        let before = Scene::of(&swept.map, &self.scene.classes);
        self.check_stalled(&swept.map);
        if swept.map.version() != self.venue.map.version() {
            self.check_state(&swept.map, &self.scene, &before, false);
        }

        let outcome = self.send(&command);
        let mut classes = before.classes.clone();
        let is_new = !self.venue.map.was_replayed();
        if is_new && outcome.is_ok() {
            self.follow(&mut classes, &before, &command.body);
        }
        let after = Scene::of(&self.venue.map, &classes);
        self.check_retry(&command, &outcome, &after);
        promises::assert_kept(&swept.map, &command.body, &self.venue.map);
        if is_new {
            self.judge(&command, &outcome, [&before, &after]);
            self.check_plan(&swept.map, &command.body, &outcome);
            self.judge_step(&command.body, &outcome, &before);
        }
        let is_override = self.options_of(&command).override_rules;
        self.check_state(&self.venue.map, &before, &after, is_override);
        self.check_parts(&after);
        let new = after.records.keys().filter(|id| !self.ids.contains(id));
        self.ids.extend(new.copied().collect::<Vec<_>>());
        self.known.extend(after.records.clone());
        self.scene = after;
    }

    fn send(&mut self, command: &Command) -> Outcome {
        let predicted = self.venue.map.check(self.venue.now, command);
        let logged = codec::encode_command(command, codec::Layouts::Inline);
        let logged = codec::decode_command(&logged, &|_| None).unwrap();
        let outcome = self.venue.apply(command);
        self.trace.push((command.clone(), outcome.clone()));
        let map = &self.venue.map;
        invariants::check(map).unwrap();
        assert_eq!(self.replica.apply(self.venue.now, map.position(), &logged), outcome);
        let is_update = matches!(command.body.manage(), Some(Manage::Update(_)));
        if is_update || self.trace.len().is_multiple_of(RESTORE_INTERVAL) {
            self.replica = self.store.restored(&self.replica);
            self.replica.configure(settings());
            assert_eq!(self.replica.digest(), map.digest());
        }
        match predicted {
            Check::Known(_, known) => assert_eq!(known, outcome),
            // The sweep frees seats, which can be nearer alternatives.
            Check::Refuse(Refusal::SeatsTaken(predicted)) if map.swept() > 0 => {
                let Err(Refusal::SeatsTaken(taken)) = &outcome else { panic!("{predicted:?}") };
                self.check_alternatives(command, &predicted);
                let alternatives = taken.alternatives.clone();
                assert_eq!(Taken { alternatives, ..predicted }, *taken);
            }
            Check::Refuse(refusal) => assert_eq!(Err(refusal), outcome),
            Check::Propose => {}
        }
        if let Err(Refusal::SeatsTaken(taken)) = &outcome
            && !map.was_replayed()
        {
            self.check_alternatives(command, taken);
        }
        outcome
    }

    /// The alternatives differ from each other and from the requested seats, are in the zone of the
    /// first blocking seat, and are free to the seller.
    fn check_alternatives(&self, command: &Command, taken: &Taken) {
        let own = self.options_of(command);
        let scene = Scene::of(&self.venue.map, &Classes::default());
        let (asked, legs, options) = match command.body.base() {
            CommandBody::Hold(Hold { seats, legs: Span::Legs(legs), .. }) => (seats, *legs, &own),
            CommandBody::Swap(Swap { hold, take, .. }) => {
                (take, scene.records[hold].hold.legs, &scene.records[hold].options)
            }
            _ => return,
        };
        let Seats::Numbers(asked) = asked else { panic!("every request has numbers") };
        for (index, &seat) in taken.alternatives.iter().enumerate() {
            assert!(scene.sale(options, legs).can_take(seat), "{taken:?}");
            assert_eq!(scene.zone_of(seat), scene.zone_of(taken.blocking[0].seat));
            assert!(!asked.contains(&seat) && !taken.alternatives[..index].contains(&seat));
        }
    }

    /// Applies a successful command to the expected fare classes.
    fn follow(&mut self, classes: &mut Classes, before: &Scene, body: &CommandBody) {
        match body.manage() {
            Some(Manage::SetClass(update)) => classes.set(update, before.open.stops.len() - 1),
            Some(Manage::SetClasses(all)) => {
                classes.0.retain(|_| !all.replace);
                all.changes.iter().for_each(|one| classes.set(one, before.open.stops.len() - 1));
            }
            Some(Manage::Update(update)) => {
                self.known.clear();
                if let Some(stops) = &update.stops {
                    classes.reroute(&before.open.stops, stops);
                    let has_limits = classes.0.iter().any(Entry::has_leg_limits);
                    self.note("class: leg limits on new stops", has_limits);
                }
                let mapping = &update.zone_mapping;
                let is_renamed =
                    |one: &Entry| mapping.get(&*one.zone).is_some_and(|new| **new != *one.zone);
                self.note("class: zone renamed", classes.0.iter().any(is_renamed));
                classes.rezone(mapping);
                self.note("class: zones merged", classes.0.len() < before.classes.0.len());
            }
            _ => {}
        }
    }

    fn check_plan(&self, before: &SeatMap, body: &CommandBody, outcome: &Outcome) {
        let Some(Manage::Update(update)) = body.manage() else { return };
        let Ok(plan) = before.preview(update) else { return assert!(outcome.is_err()) };
        assert_eq!(code(outcome) == "BOOKINGS_AFFECTED", is_refused(&plan, update));
        if outcome.is_ok() {
            assert_follows(&plan, update, [before, &self.venue.map]);
            self.note("plan: class", !plan.classes.is_empty());
            self.note("plan: unit", !plan.units.is_empty());
            self.note("plan: dropped party", plan.waitlist_dropped > 0);
            self.note("plan: offer", plan.waitlist.len() > plan.waitlist_dropped);
        }
    }

    fn check_retry(&mut self, command: &Command, outcome: &Outcome, after: &Scene) {
        let is_pinned = |outcome: &Outcome| code(outcome) == "PINNED";
        let earlier = self.sent.iter().position(|(sent, _)| sent.id == command.id);
        let replayed = self.venue.map.was_replayed();
        match earlier.map(|index| self.sent.remove(index).1) {
            Some(first) if is_pinned(&first) => {
                assert!(!replayed, "the refusal is not recorded");
                self.note("part: refused command succeeds later", outcome.is_ok());
            }
            Some(first) => {
                assert_eq!((replayed, outcome), (true, &first));
                let record = after.records.get(&command.id.into());
                self.note("split: retried", record.is_some_and(|one| !one.segments.is_empty()));
            }
            None => {}
        }
        if command.body.is_deduplicated() && (outcome.is_ok() || is_pinned(outcome)) {
            self.sent.push((command.clone(), outcome.clone()));
        }
    }

    fn check_state(&self, map: &SeatMap, before: &Scene, after: &Scene, is_override: bool) {
        let rides = journeys(after.open.leg_count());
        self.check_classes(map, after, rides[self.trace.len() % rides.len()]);
        if self.trace.len().is_multiple_of(4) {
            self.check_availability(map, after, rides[self.trace.len() / 4 % rides.len()]);
        }
        self.check_enquiry(map, self.trace.len(), rides[self.trace.len() * 7 % rides.len()]);
        self.check_waitlist(after);
        self.check_segments(map, before, after);
        // Class limits do not apply to the places that a displaced booking gets.
        let is_new = |one: &Record| {
            !before.bookings.contains(&one.options.split_of().unwrap_or(one.hold.id))
        };
        for (id, record) in after.records.iter().filter(|(_, one)| is_new(one)) {
            for entry in after.entries(&record.options.fare_class) {
                let is_within = after.admits(entry, record.hold.legs, 0);
                assert!(is_within || is_override || entry.share(&record.zones) == 0, "{record:?}");
                let has_waited = before.waitlist.iter().any(|join| join.hold == *id);
                self.note("class: offered to a waiting party", has_waited);
                self.note("class: sold by a channel", !record.options.channel.is_empty());
            }
        }
    }

    fn check_classes(&self, map: &SeatMap, scene: &Scene, legs: Legs) {
        let statuses = map.fare_classes(map.clock(), legs);
        assert_eq!(statuses.len(), scene.classes.0.len());
        for (status, entry) in statuses.iter().zip(&scene.classes.0) {
            let is_the_most =
                scene.sale(&HoldOptions::default(), legs).is_count_of(entry, status.available);
            self.note("class: closed on a leg", !status.class.closed_legs.is_empty());
            let used = each_leg(legs).map(|leg| scene.sold(entry, leg)).max().unwrap();
            let FareClass { name, zone, rank, .. } = status.class;
            assert_eq!(
                (name, zone, *rank, status.used, is_the_most),
                (&entry.name, &entry.zone, entry.rank, used, true),
                "{status:?} on {legs:?} with {:?}",
                scene.classes
            );
            if each_leg(legs).any(|leg| scene.sold(entry, leg) > entry.by_leg[leg]) {
                let is_within = scene.admits(entry, legs, 0);
                self.note("class: borrows from a cheaper one", is_within);
                self.note("class: sold above its limit", !is_within);
            }
        }
    }

    fn check_waitlist(&self, scene: &Scene) {
        for Join { request, options, .. } in &scene.waitlist {
            let Span::Legs(legs) = request.legs else { panic!("entries are in canonical form") };
            let mut exempt = options.clone();
            exempt.override_rules = true;
            for (zone, class) in scene.sale(options, legs).zones(request) {
                let fits = scene.sale(options, legs).fits(zone, request);
                assert!(!fits || class.is_none(), "{request:?} with {options:?} could be served");
                self.note("class: keeps a party waiting", fits);
                let fits_exempt = || scene.sale(&exempt, legs).fits(zone, request);
                self.note(
                    "rules: keep a party waiting",
                    !fits && scene.policy.whole_units && fits_exempt(),
                );
            }
        }
    }

    fn check_segments(&self, map: &SeatMap, before: &Scene, after: &Scene) {
        // The segments of a booking with a ride can have any form. `crate::promises` judges them.
        let has_ride = |one: &Record| {
            one.has_ride || map.hold_details(one.segments[0].hold).unwrap().ride.is_some()
        };
        let splits = before.records.iter().filter(|(_, one)| !one.segments.is_empty());
        for (id, was) in splits.filter(|(_, one)| !has_ride(one)) {
            let state = |id| map.view().hold(id).unwrap().state;
            let first = &was.segments[0];
            let last = was.segments.last().unwrap();
            match after.records.get(&first.hold) {
                // An update can join segments, but keeps the ends of the ride.
                Some(is) => {
                    let end = is.segments.last().map_or(is.hold.legs, |last| last.legs);
                    let name =
                        |scene: &Scene, stop| scene.open.stops[usize::from(stop)].name.clone();
                    assert_eq!(name(after, is.hold.legs.from()), name(before, first.legs.from()));
                    assert_eq!(name(after, end.to()), name(before, last.legs.to()));
                }
                None => assert_eq!(state(*id), state(first.hold), "{was:?}"),
            }
            self.note(&format!("split: {:?}", state(*id)), state(*id) != was.hold.state);
        }
        for record in after.records.values().filter(|record| !record.has_ride) {
            let shared = |Record { hold, options, zones, .. }: &Record| {
                let class = options.fare_class.clone();
                (hold.state, hold.expires_at, hold.buyer.clone(), class, zones.clone())
            };
            for pair in record.segments.windows(2) {
                let [first, next] = [0, 1].map(|index| &after.records[&pair[index].hold]);
                assert_eq!(shared(first), shared(next));
                assert_ne!(first.hold.places, next.hold.places);
                assert_eq!(first.hold.legs.to(), next.hold.legs.from());
                assert_eq!(next.options.split_of(), Some(record.segments[0].hold));
            }
        }
    }
}

pub(crate) fn code(outcome: &Outcome) -> &'static str {
    outcome.as_ref().map_or_else(Refusal::code, |_| "OK")
}

/// Every id is remembered for the whole run.
fn settings() -> EntrySettings {
    let mut settings = EntrySettings::from(ClusterVersion::LATEST);
    settings.idempotency_window_ms = HOUR_MS;
    settings
}
