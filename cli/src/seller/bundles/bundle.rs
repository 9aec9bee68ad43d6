//! `seatgrid bundle`: places on several trips, all or nothing.

use std::time::Duration;

use clap::Subcommand;
use client_sdk::ids::{CommandId, HoldId, Legs, TripId};
use client_sdk::pb::{self, Code, HoldState, LatePolicy};
use client_sdk::{
    BeginBundlePayment, CancelBundle, ConfirmBundle, ExtendBundle, HoldBundle, HoldWith, Operation,
    ReleaseBundle, TripView, new_hold_id,
};
use serde::Serialize;

use super::bundle_check;
use super::bundle_check::part_state;
use crate::base::exchange_links::{BookingLink, links_text};
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, table, table_text};
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::options::names;
use crate::seller::options::rules::Late;
use crate::seller::outcome::{Key, send_checked};
use crate::seller::sales::hold::Wanted;
use crate::seller::sales::hold_view::HoldView;

#[derive(Debug, Subcommand)]
pub(crate) enum BundleCommand {
    /// Hold places on up to 64 trips, or on none.
    Hold(Box<HoldArgs>),
    /// Extend every part of a bundle.
    Extend {
        #[command(flatten)]
        target: Target,
        /// New time to live, counted from now. Default: each trip's default.
        #[arg(long, value_parser = value::lifetime)]
        ttl: Option<Duration>,
        #[command(flatten)]
        key: Key,
    },
    /// Start a payment window, during which the bundle does not expire.
    Pay {
        #[command(flatten)]
        target: Target,
        /// Length of the payment window. Default: each trip's maximum.
        #[arg(long, value_parser = value::lifetime)]
        window: Option<Duration>,
        #[command(flatten)]
        key: Key,
    },
    /// Confirm every part of a bundle. If one is refused, all are released.
    Confirm {
        #[command(flatten)]
        target: Target,
        /// Policy for parts that have expired. Default: each trip's policy.
        #[arg(long, value_enum)]
        late: Option<Late>,
    },
    /// Release a bundle that is not confirmed.
    Release(Target),
    /// Cancel a confirmed bundle, except transferred parts. `seatgrid cancel` cancels one part.
    Cancel(Target),
    /// Show a bundle and its parts.
    Show(Target),
    /// Find bundles that a restore has left confirmed in part. Exits with 1 if there are any.
    Check(bundle_check::Args),
    /// Make the bundles from before cluster version 5 independent of their lead trip.
    ///
    /// Exits with 1 if that was not possible for all of them.
    Upgrade {
        /// Only bundles with a confirmed part on a trip whose id starts with this prefix.
        #[arg(long)]
        prefix: Option<String>,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Target {
    /// Id of any trip of the bundle.
    trip: TripId,
    /// Bundle id.
    bundle: HoldId,
}

#[derive(Debug, clap::Args)]
pub(crate) struct HoldArgs {
    /// Trip ids.
    #[arg(long, required = true, value_delimiter = ',', value_name = "TRIP,…")]
    trips: Vec<TripId>,
    #[command(flatten)]
    wanted: Wanted,
    /// Other seats on one of the trips, such as ice-2=4A,4B. Repeatable.
    #[arg(long, value_name = "TRIP=SEAT,…", value_parser = trip_seats)]
    seats_on: Vec<(String, Vec<String>)>,
    /// Leg range on one of the trips, such as ice-2=0..2. Repeatable. Default: the whole trip.
    #[arg(long, value_name = "TRIP=LEGS", value_parser = trip_legs)]
    legs_on: Vec<(String, Legs)>,
    /// --if-names for one of the trips. Repeatable.
    #[arg(long, value_name = "TRIP=ID", value_parser = trip_names)]
    if_names_on: Vec<(String, u64)>,
    /// Bundle id, which is also the idempotency key. Default: a new id.
    #[arg(long)]
    id: Option<HoldId>,
    /// Store a refusal under --id, so that an earlier attempt with that id cannot succeed later.
    #[arg(long, requires = "id")]
    final_refusal: bool,
}

fn trip_seats(text: &str) -> Result<(String, Vec<String>), String> {
    let (trip, seats) = value::named_text(text)?;
    Ok((trip, seats.split(',').map(str::to_owned).collect()))
}

fn trip_legs(text: &str) -> Result<(String, Legs), String> {
    let (trip, legs) = value::named_text(text)?;
    Ok((trip, value::legs(&legs)?))
}

fn trip_names(text: &str) -> Result<(String, u64), String> {
    let (trip, id) = value::named_text(text)?;
    Ok((trip, names::parse_id(&id)?))
}

impl HoldArgs {
    fn into_request(self) -> Result<HoldBundle, Failure> {
        let seats = per_trip("--seats-on", &self.trips, self.seats_on)?;
        let legs = per_trip("--legs-on", &self.trips, self.legs_on)?;
        let parts = self.trips.iter().zip(seats).zip(legs).map(|((trip, seats), legs)| {
            let wanted = self.wanted.clone();
            match seats {
                Some(seats) => wanted.with_seats(seats).into_hold(trip, legs),
                None => wanted.into_hold(trip, legs),
            }
        });
        let names = per_trip("--if-names-on", &self.trips, self.if_names_on)?;
        let parts =
            parts.zip(names).map(|(hold, id)| id.into_iter().fold(hold, HoldWith::if_names));
        let id = self.id.unwrap_or_else(new_hold_id);
        Ok(HoldBundle::new(parts).id(id).final_refusal(self.final_refusal))
    }
}

/// Orders the values of an option like `trips`.
fn per_trip<T>(
    option: &str,
    trips: &[TripId],
    given: Vec<(String, T)>,
) -> Result<Vec<Option<T>>, Failure> {
    let mut values = Vec::from_iter(trips.iter().map(|_| None));
    for (name, value) in given {
        let Some(at) = trips.iter().position(|trip| trip.as_str() == name) else {
            return Err(Failure::usage(format!("{option}: trip {name:?} is not in --trips")));
        };
        if values[at].replace(value).is_some() {
            return Err(Failure::usage(format!("{option}: trip {name:?} is given twice")));
        }
    }
    Ok(values)
}

#[derive(Debug, Serialize)]
pub(super) struct BundleView {
    bundle: String,
    lead_trip: String,
    state: String,
    expires_at_ms: Option<u64>,
    parts: Vec<HoldView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replaces: Vec<BookingLink>,
    replayed: bool,
}

impl BundleView {
    pub(super) fn new(bundle: pb::Bundle, replayed: bool) -> Self {
        let part = |part: pb::GetHoldResponse| {
            let state = part_state(&part);
            let mut view = HoldView::from(part);
            view.state = state;
            view
        };
        Self {
            bundle: value::id_text(&bundle.bundle_id),
            state: match bundle.state() {
                HoldState::Unspecified => "incomplete".to_owned(),
                state => value::state_text(state),
            },
            lead_trip: bundle.lead_trip_id,
            expires_at_ms: value::non_zero(bundle.expires_at_ms),
            parts: bundle.parts.into_iter().map(part).collect(),
            replaces: bundle.replaces.iter().map(BookingLink::from).collect(),
            replayed,
        }
    }
}

impl Show for BundleView {
    fn text(&self) -> String {
        let head = pairs(&[
            ("bundle", self.bundle.clone()),
            ("state", self.state.clone()),
            ("lead trip", self.lead_trip.clone()),
            ("replaces", links_text(&self.replaces)),
            ("expires", optional(self.expires_at_ms.map(unix_ms_text))),
            ("replayed", optional(self.replayed.then_some("result of an earlier attempt"))),
        ]);
        let mut table = table(["TRIP", "STATE", "PLACES", "LEGS", "CLASS", "BUYER"]);
        for part in &self.parts {
            table.add_row([
                &part.trip,
                &part.state,
                &part.places(),
                &part.legs(),
                &part.fare_class,
                &part.buyer,
            ]);
        }
        let mut text = format!("{head}\n\n{}", table_text(&table));
        for part in self.parts.iter().filter(|part| part.is_replaced()) {
            text += &format!("\n{}: {}", part.trip, part.exchange_text());
        }
        let trip_with = |states: &[&str]| {
            self.parts.iter().find(|part| states.contains(&&*part.state)).map(|part| &part.trip)
        };
        if let Some((lost, held)) = trip_with(&["released"]).zip(trip_with(&["held", "paying"])) {
            let bundle = &self.bundle;
            text += &format!(
                "\n\nthe bundle has lost its part on {lost} and cannot be confirmed; \
                 `seatgrid bundle release {held} {bundle}` frees the others"
            );
        }
        text
    }
}

pub(crate) async fn run(context: &Context, command: BundleCommand) -> Result<(), Failure> {
    match command {
        BundleCommand::Hold(args) => {
            let request = args.into_request()?;
            send(context, Some(request.id.into()), request).await
        }
        BundleCommand::Extend { target, ttl, key } => {
            let mut request = ExtendBundle::new(&target.trip, target.bundle).id(key.or_new());
            request.ttl = ttl;
            target.send(context, Some(request.id), request).await
        }
        BundleCommand::Pay { target, window, key } => {
            let mut request = BeginBundlePayment::new(&target.trip, target.bundle).id(key.or_new());
            request.window = window;
            target.send(context, Some(request.id), request).await
        }
        BundleCommand::Confirm { target, late } => {
            let late = late.map_or(LatePolicy::Unspecified, LatePolicy::from);
            let request = ConfirmBundle::new(&target.trip, target.bundle).late(late);
            target.send(context, None, request).await
        }
        BundleCommand::Release(target) => {
            target.send(context, None, ReleaseBundle::new(&target.trip, target.bundle)).await
        }
        BundleCommand::Cancel(target) => {
            match target.send(context, None, CancelBundle::new(&target.trip, target.bundle)).await {
                Err(failure) if failure.has_code(Code::NotSupported) => {
                    let client = context.client().await?;
                    let found = client.get_bundle(&target.trip, target.bundle).await;
                    let cancelled =
                        bundle_check::cancel_parts(&client, &target.trip, found.or(Err(failure))?);
                    context.print(&BundleView::new(cancelled.await?, false))
                }
                result => result,
            }
        }
        BundleCommand::Show(target) => {
            match context.client().await?.get_bundle(&target.trip, target.bundle).await {
                Ok(bundle) => context.print(&BundleView::new(bundle, false)),
                Err(error) => Err(target.explain(context, error.into()).await),
            }
        }
        BundleCommand::Check(args) => bundle_check::run(context, args).await,
        BundleCommand::Upgrade { prefix } => bundle_check::upgrade(context, prefix).await,
    }
}

impl Target {
    async fn send(
        &self,
        context: &Context,
        id: Option<CommandId>,
        request: impl Operation<Output = pb::Bundle>,
    ) -> Result<(), Failure> {
        let Err(failure) = send(context, id, request).await else { return Ok(()) };
        Err(self.explain(context, failure).await)
    }

    /// Replaces the hints that are meant for a single hold.
    async fn explain(&self, context: &Context, failure: Failure) -> Failure {
        let Self { trip, bundle } = self;
        if failure.has_code(Code::HoldFenced) {
            return failure
                .hint(format!("`seatgrid bundle show {trip} {bundle}` lists the buyers"));
        }
        // Only an exchange has a revision to check.
        if failure.has_code(Code::VersionMismatch) {
            let hint = "the old booking has changed, so this exchange was released; look the \
                        booking up, and exchange it again";
            return failure.hint(hint);
        }
        let refusing = failure.trip().filter(|refusing| refusing != trip);
        if failure.has_code(Code::UnknownHold) && refusing.is_none() {
            return failure
                .hint("use the id that `seatgrid bundle hold` printed, and one of its trips");
        }
        let ended = [Code::HoldReleased, Code::HoldExpired, Code::HoldLost, Code::HoldCancelled];
        if refusing.is_none() && !ended.into_iter().any(|code| failure.has_code(code)) {
            return failure;
        }
        let show = format!("`seatgrid bundle show {trip} {bundle}` lists the parts");
        let refusing = refusing.as_ref().unwrap_or(trip);
        let is_cancelled = match context.client().await {
            Ok(client) => {
                client.trip(refusing, TripView::default()).await.is_ok_and(|it| it.cancelled)
            }
            Err(_) => false,
        };
        match is_cancelled {
            true => failure.hint(format!(
                "trip {refusing} was cancelled; hold a new bundle without it; {show}"
            )),
            false => failure.hint(show),
        }
    }
}

/// Sends a request that has the key `id`, or needs none, and prints the bundle.
pub(crate) async fn send(
    context: &Context,
    id: Option<CommandId>,
    request: impl Operation<Output = pb::Bundle>,
) -> Result<(), Failure> {
    let outcome = send_checked(&context.client().await?, id, request).await?;
    context.print(&BundleView::new(outcome.value, outcome.replayed))
}
