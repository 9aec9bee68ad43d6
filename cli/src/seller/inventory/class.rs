//! `seatgrid class`: limits on the places that are sold at one fare.

use std::path::PathBuf;

use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{Legs, Timestamp, TripId};
use client_sdk::{Client, Error, SetClass, SetClasses, TripView, pb};
use serde::Serialize;

use super::class_file;
use super::class_file::bound;
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::outcome::{Key, Outcome, send};

#[derive(Debug, Subcommand)]
pub(crate) enum ClassCommand {
    /// Create or change a fare class, also during the sale.
    ///
    /// Options that are not given keep their value. A new class has no limit and is the most
    /// expensive. Holds and bookings stay, even above a lowered limit.
    Set(SetArgs),
    /// Close fare classes to new holds, in one step.
    ///
    /// Their limits stay, so dearer nested classes can still sell those places.
    Close(Closure),
    /// Open closed fare classes again, in one step.
    Open(Closure),
    /// Apply a file of changes, all or none.
    Apply {
        /// Trip id.
        trip: TripId,
        /// A JSON array of changes, such as [{"name": "saver", "limit": 10}]. The other keys are
        /// zone, legs, unlimited, rank, nested, opens_at, closes_at, closed and remove.
        file: PathBuf,
        /// Remove all classes first.
        #[arg(long)]
        replace: bool,
        #[command(flatten)]
        key: Key,
        #[command(flatten)]
        names: Names,
    },
    /// List the fare classes of a trip, cheapest first.
    ///
    /// AVAILABLE counts general sale. For a channel, see `seatgrid trip availability`.
    List {
        /// Trip id.
        trip: TripId,
        /// Count over this leg range, such as 0..2. Default: the whole trip.
        #[arg(long, value_parser = value::legs)]
        legs: Option<Legs>,
    },
    /// Remove a fare class. Its holds and bookings stay.
    Remove(Entry),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Closure {
    /// Trip id.
    trip: TripId,
    /// Class names.
    #[arg(required = true)]
    names: Vec<String>,
    /// Only the entries for this zone. Default: all entries of these classes.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    zone: Option<String>,
    /// Only this leg range, such as 0..2. Default: all legs.
    #[arg(long, value_parser = value::legs)]
    legs: Option<Legs>,
    #[command(flatten)]
    key: Key,
    #[command(flatten)]
    if_names: Names,
}

impl Closure {
    /// Reads the entries first, because a class can have one for each zone.
    async fn request(self, client: &Client, closed: bool) -> Result<SetClasses, Failure> {
        let classes = client.trip(&self.trip, TripView::default()).await?.classes;
        let mut changes = Vec::new();
        for name in &self.names {
            let zones = classes.iter().filter(|it| it.name == *name).map(|it| &it.zone);
            let zones = Vec::from_iter(
                zones.filter(|&it| self.zone.as_ref().is_none_or(|zone| zone == it)),
            );
            if zones.is_empty() {
                let message = match &self.zone {
                    Some(zone) => format!("class {name} has no entry for zone {zone}"),
                    None => format!("there is no fare class {name}"),
                };
                return Err(Error::from(pb::Problem::new(pb::Code::UnknownClass, message)).into());
            }
            for zone in zones {
                let mut change = SetClass::new(&self.trip, name).zone(zone).closed(closed);
                change.legs = self.legs;
                changes.push(change);
            }
        }
        Ok(SetClasses::new(&self.trip, changes).id(self.key.or_new()).if_names(self.if_names.id()))
    }
}

/// One entry of a class.
#[derive(Debug, clap::Args)]
pub(crate) struct Entry {
    /// Trip id.
    trip: TripId,
    /// Class name.
    name: String,
    /// The class's entry for this zone. Default: its entry for all zones together.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    zone: Option<String>,
    #[command(flatten)]
    key: Key,
    #[command(flatten)]
    names: Names,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    entry: Entry,
    /// Places per leg. A nested class also sells the unsold places of cheaper ones, even with 0;
    /// `seatgrid class close` stops it.
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Apply --limit only to this leg range, such as 0..2. Default: all legs.
    #[arg(long, requires = "limit", value_parser = value::legs)]
    legs: Option<Legs>,
    /// Remove the limits of all legs.
    #[arg(long, conflicts_with_all = ["limit", "legs"])]
    unlimited: bool,
    /// Position among the classes. Lower is cheaper.
    #[arg(long, value_name = "N")]
    rank: Option<u32>,
    /// Let the class also use the unsold places of cheaper nested classes.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    nested: Option<bool>,
    /// Start of the class's sale, such as 2026-12-01T10:00:00Z, or `none`.
    #[arg(long, value_name = "TIME", value_parser = bound)]
    opens_at: Option<Timestamp>,
    /// End of the class's sale, or `none`.
    #[arg(long, value_name = "TIME", value_parser = bound)]
    closes_at: Option<Timestamp>,
}

/// The fare class of a hold or waitlist entry.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Fare {
    /// Count the places against this fare class.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) class: Option<String>,
    /// Take the cheapest fare class that has the places.
    #[arg(long, conflicts_with = "class")]
    pub(crate) cheapest: bool,
}

/// The settings of a class.
#[derive(Debug, Serialize)]
pub(crate) struct ClassView {
    pub(crate) name: String,
    pub(crate) zone: String,
    rank: u32,
    nested: bool,
    limit: Option<u32>,
    leg_limits: Vec<LegLimit>,
    opens_at_ms: Option<u64>,
    closes_at_ms: Option<u64>,
    closed: bool,
    closed_legs: Vec<u32>,
}

#[derive(Debug, Serialize)]
struct LegLimit {
    leg: u32,
    limit: u32,
}

impl From<pb::FareClass> for ClassView {
    fn from(class: pb::FareClass) -> Self {
        let leg_limit = |pb::LegLimit { leg, limit }| LegLimit { leg, limit };
        Self {
            name: class.name,
            zone: class.zone,
            rank: class.rank,
            nested: class.nested,
            limit: class.limit,
            leg_limits: class.leg_limits.into_iter().map(leg_limit).collect(),
            opens_at_ms: value::non_zero(class.opens_at_ms),
            closes_at_ms: value::non_zero(class.closes_at_ms),
            closed: class.closed,
            closed_legs: class.closed_legs,
        }
    }
}

impl ClassView {
    /// Formats the limits as in `10, 4 on 1..3, closed on 0..1`.
    pub(crate) fn limits(&self) -> String {
        let mut parts = vec![self.limit.map_or_else(|| "none".to_owned(), |it| it.to_string())];
        for run in self.leg_limits.chunk_by(|a, b| a.leg + 1 == b.leg && a.limit == b.limit) {
            let LegLimit { leg, limit } = run[0];
            parts.push(format!("{limit} on {leg}..{}", leg as usize + run.len()));
        }
        parts.extend(self.closed.then(|| "closed".to_owned()));
        for run in self.closed_legs.chunk_by(|a, b| a + 1 == *b) {
            parts.push(format!("closed on {}..{}", run[0], run[0] as usize + run.len()));
        }
        parts.join(", ")
    }
}

/// A class with its places over the requested legs.
#[derive(Debug, Serialize)]
pub(crate) struct CountedClass {
    #[serde(flatten)]
    class: ClassView,
    used: u32,
    available: u32,
}

impl From<pb::FareClass> for CountedClass {
    fn from(class: pb::FareClass) -> Self {
        Self { used: class.used, available: class.available, class: class.into() }
    }
}

pub(crate) fn classes_text(classes: &[CountedClass]) -> String {
    let mut table =
        table(["CLASS", "ZONE", "RANK", "NESTED", "LIMIT", "USED", "AVAILABLE", "OPENS", "CLOSES"]);
    for CountedClass { class, used, available } in classes {
        table.add_row([
            class.name.clone(),
            if class.zone.is_empty() { "all".to_owned() } else { class.zone.clone() },
            class.rank.to_string(),
            if class.nested { "yes" } else { "no" }.to_owned(),
            class.limits(),
            used.to_string(),
            available.to_string(),
            optional(class.opens_at_ms.map(unix_ms_text)),
            optional(class.closes_at_ms.map(unix_ms_text)),
        ]);
    }
    table_text(&table)
}

#[derive(Debug, Serialize)]
struct Listing {
    classes: Vec<CountedClass>,
}

impl Show for Listing {
    fn text(&self) -> String {
        classes_text(&self.classes)
    }
}

pub(crate) async fn run(context: &Context, command: ClassCommand) -> Result<(), Failure> {
    let client = context.client().await?;
    let request = |entry: Entry| {
        let zone = entry.zone.unwrap_or_default();
        SetClass::new(&entry.trip, entry.name)
            .zone(zone)
            .id(entry.key.or_new())
            .if_names(entry.names.id())
    };
    let send_all = async |done, request: SetClasses| {
        context.print(&Outcome::managed(done, send(&client, Some(request.id), request).await?))
    };
    let (done, request) = match command {
        ClassCommand::Close(args) => {
            return send_all("classes closed", args.request(&client, true).await?).await;
        }
        ClassCommand::Open(args) => {
            return send_all("classes opened", args.request(&client, false).await?).await;
        }
        ClassCommand::Apply { trip, file, replace, key, names } => {
            let request = class_file::read(&file)?.request(&trip).replace(replace).id(key.or_new());
            return send_all("classes set", request.if_names(names.id())).await;
        }
        ClassCommand::List { trip, legs } => {
            let trip = client.trip(&trip, TripView { legs, ..TripView::default() }).await?;
            let classes = trip.classes.into_iter().map(CountedClass::from).collect();
            return context.print(&Listing { classes });
        }
        ClassCommand::Set(args) => {
            let mut set = request(args.entry).unlimited(args.unlimited);
            set.limit = args.limit;
            set.legs = args.legs;
            set.rank = args.rank;
            set.nested = args.nested;
            set.opens_at = args.opens_at;
            set.closes_at = args.closes_at;
            ("class set", set)
        }
        ClassCommand::Remove(entry) => {
            let mut removal = request(entry);
            removal.remove = true;
            ("class removed", removal)
        }
    };
    context.print(&Outcome::managed(done, send(&client, Some(request.id), request).await?))
}
