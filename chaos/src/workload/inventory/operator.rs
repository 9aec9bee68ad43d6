//! Opens the trips, and changes their classes, channels, vehicles, stops and rules during the sale.

use std::ops::Range;
use std::sync::Arc;

use actors::ids::TripId;
use actors::seat_map::{
    Channel, ClassChanges, ClassUpdate, CommandBody, FileHash, Layout, Manage, Open, SeatMap,
    TripPolicy, Update,
};

use super::{CHANNEL, CLASSES, Caller, ROWS, SHUTTLE, trip};
use crate::oracle::Called;
use crate::trips::{LEGS, coach, vehicle};

/// The first limit of each class.
const LIMITS: [u32; CLASSES.len()] = [3, 3, 5];

/// The row whose four seats form a unit, counted from 0.
const TABLE_ROW: u32 = 1;

const MAX_PAUSE_MS: u64 = 1_200;

impl Caller {
    /// Repeats each command until it is decided. False if the simulation ends first.
    pub(super) async fn open_trips(&mut self, open: &impl Fn() -> bool) -> bool {
        for number in 0..=SHUTTLE {
            let rows = if number == SHUTTLE { 0..1 } else { 0..ROWS as u32 };
            let definition = Arc::new(Open { layout: with_table(rows), ..coach(number) });
            let classes = (0..CLASSES.len()).map(|index| Manage::SetClass(class(index)));
            let opening = Manage::Open(definition, policy(number == 1));
            for manage in Vec::from_iter([opening].into_iter().chain(classes)) {
                let trip = trip(number);
                let body = CommandBody::from(manage);
                while !matches!(self.0.call(&trip, body.clone()).await, Called::Decided(_)) {
                    if !open() {
                        return false;
                    }
                    self.pause(MAX_PAUSE_MS).await;
                }
            }
        }
        true
    }

    pub(super) async fn manage_while(mut self, open: impl Fn() -> bool) {
        while open() {
            self.pause(MAX_PAUSE_MS).await;
            let number = self.below(SHUTTLE + 1);
            match self.below(10) {
                0..4 => self.change_class(number).await,
                4 => self.change_channel(number).await,
                _ => self.update(number).await,
            }
        }
    }

    async fn change_class(&mut self, number: u64) {
        let trip = trip(number);
        let mut update = class(self.below(CLASSES.len() as u64) as usize);
        match self.below(8) {
            0 => update.remove = true,
            1 => {
                let now = self.0.query(&trip, SeatMap::clock).await.unwrap_or_default();
                update.opens_at_ms = Some(now.as_unix_ms() + self.below(4_000));
            }
            2..5 => {
                update.from_stop = self.below(LEGS.into()) as u32;
                update.to_stop = update.from_stop + 1;
                update.limit = Some(self.below(4) as u32);
            }
            5 => return self.change_classes(number).await,
            _ => update.limit = Some(1 + self.below(6) as u32),
        }
        self.call_as_read(&trip, Manage::SetClass(update)).await;
    }

    /// Sends the command with the trip's names id, which the legs of a class can need.
    async fn call_as_read(&mut self, trip: &TripId, change: Manage) {
        let names_id = self.0.query(trip, SeatMap::names_id).await.flatten().unwrap_or(0);
        let body = CommandBody::from(change).if_names(names_id).expect("a class names places");
        self.call(trip, body).await;
    }

    /// Closes or opens every class on some legs. A leg that the trip lacks refuses all changes.
    async fn change_classes(&mut self, number: u64) {
        let mut all = ClassChanges::default();
        all.replace = self.below(3) == 0;
        for mut update in (0..CLASSES.len()).map(class) {
            update.closed = Some(self.below(3) == 0);
            if self.below(2) == 0 {
                update.from_stop = self.below(u64::from(LEGS) + 1) as u32;
                update.to_stop = update.from_stop + 1;
            }
            all.changes.push(update);
        }
        self.call_as_read(&trip(number), Manage::SetClasses(all)).await;
    }

    async fn change_channel(&mut self, number: u64) {
        let mut channel = Channel::default();
        channel.name = CHANNEL.to_owned();
        match self.below(3) {
            // A channel without places is removed.
            0 => {}
            1 => channel.seats = self.seats(),
            _ => {
                channel.zone = "seats".to_owned();
                channel.quota = 1 + self.below(3) as u32;
            }
        }
        self.call(&trip(number), Manage::SetChannel(channel)).await;
    }

    /// Swaps the vehicle, changes the rules, or removes a stop for a moment.
    pub(super) async fn update(&mut self, number: u64) {
        let trip = trip(number);
        let definition = coach(number);
        let mut update = Update::default();
        update.force = self.below(4) > 0;
        match self.below(5) {
            0 => update.rules = Some((definition.rules, policy(self.below(2) == 0))),
            1 | 2 => {
                let first = self.below(2) as u32;
                let end = (ROWS - self.below(2)) as u32;
                let rows = if number == SHUTTLE { 2 * first..2 * first + 1 } else { first..end };
                if self.below(2) == 0 {
                    update.layout_file = Some(FileHash::of(format!("{rows:?}").as_bytes()));
                }
                update.layout = Some(with_table(rows));
            }
            _ => {
                let mut stops = definition.stops.to_vec();
                stops.remove(self.below(stops.len() as u64) as usize);
                update.stops = Some(stops.into());
                self.call(&trip, Manage::Update(Box::new(update.clone()))).await;
                self.pause(300).await;
                update.stops = Some(definition.stops);
            }
        }
        self.call(&trip, Manage::Update(Box::new(update))).await;
    }
}

/// Creates the class with this index in [`CLASSES`], or resets its limit.
fn class(index: usize) -> ClassUpdate {
    let mut update = ClassUpdate::default();
    let is_nested = index > 0;
    update.name = CLASSES[index].to_owned();
    update.zone = if is_nested { "seats" } else { "" }.to_owned();
    update.limit = Some(LIMITS[index]);
    update.rank = Some(index as u32);
    update.nested = Some(is_nested);
    update
}

fn policy(no_single_gaps: bool) -> TripPolicy {
    let mut policy = TripPolicy::default();
    policy.whole_units = true;
    policy.no_single_gaps = no_single_gaps;
    policy
}

fn with_table(rows: Range<u32>) -> Arc<Layout> {
    let units = rows.clone().flat_map(|row| [u32::from(row == TABLE_ROW); 4]).collect();
    let layout = Layout::new(vehicle(rows).spec().clone()).expect("the coach is a valid layout");
    Arc::new(layout.with_units(units).expect("a row is a valid unit"))
}
