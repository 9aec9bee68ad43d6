//! Encoding of management commands: a kind byte, then protobuf. Stops, rules, layouts and
//! requests for holds are embedded in their own encodings.

use std::sync::Arc;

use prost::Message as _;
use proto::ids::{BuyerId, Fence, HoldId, TripId};

use super::error::DecodeError;
use super::open::{self, Layouts, Resolver};
use super::tags::{bundle_step as step, manage as tag};
use super::wire::{Reader, decode_message, from_bytes, invalid, put_message, to_bytes};
use super::{command, layout, restore};
use crate::seat_map::model::{
    Attributes, BundleAction, BundleStep, Conditions, FileHash, HoldOptions, Join, LatePolicy,
    Manage, NewBlock, OtherZone, RuleScope, RuleSet, StopDetails, StopPatch, Suspension, Transfer,
    TripPolicy, Update, ZoneMapping,
};

#[derive(prost::Message)]
struct StoredUpdate {
    #[prost(string, optional, tag = "1")]
    title: Option<String>,
    #[prost(bytes = "vec", optional, tag = "2")]
    stops: Option<Vec<u8>>,
    #[prost(bool, tag = "3")]
    rename_stops: bool,
    #[prost(bytes = "vec", optional, tag = "4")]
    rules: Option<Vec<u8>>,
    #[prost(message, optional, tag = "5")]
    policy: Option<TripPolicy>,
    #[prost(bool, tag = "20")]
    may_omit_selection_rules: bool,
    #[prost(message, repeated, tag = "6")]
    capacities: Vec<StoredCapacity>,
    #[prost(bytes = "vec", optional, tag = "7")]
    layout: Option<Vec<u8>>,
    #[prost(bool, tag = "8")]
    force: bool,
    #[prost(uint64, optional, tag = "9")]
    if_version: Option<u64>,
    #[prost(fixed64, optional, tag = "10")]
    source: Option<u64>,
    #[prost(message, repeated, tag = "11")]
    stop_details: Vec<StopDetails>,
    #[prost(string, optional, tag = "12")]
    source_key: Option<String>,
    #[prost(btree_map = "string, string", tag = "13")]
    zone_mapping: ZoneMapping,
    #[prost(bool, optional, tag = "15")]
    keep_seats: Option<bool>,
    #[prost(fixed64, optional, tag = "14")]
    if_plan: Option<u64>,
    #[prost(uint32, optional, tag = "16")]
    departed_stops: Option<u32>,
    #[prost(bool, tag = "17")]
    keep_past_departures: bool,
    #[prost(bool, tag = "18")]
    shorten_rides: bool,
    #[prost(fixed64, optional, tag = "19")]
    layout_file: Option<u64>,
    #[prost(uint32, optional, tag = "21")]
    named_rules: Option<u32>,
    #[prost(uint32, optional, tag = "22")]
    given_rules: Option<u32>,
    #[prost(bool, tag = "23")]
    displace: bool,
    #[prost(message, repeated, tag = "24")]
    stop_patches: Vec<StopPatch>,
    #[prost(message, optional, tag = "25")]
    block: Option<NewBlock>,
    #[prost(bytes = "vec", repeated, tag = "26")]
    unblock: Vec<Vec<u8>>,
    #[prost(message, repeated, tag = "27")]
    other_zones: Vec<OtherZone>,
    #[prost(message, repeated, tag = "28")]
    suspend: Vec<Suspension>,
    #[prost(string, repeated, tag = "29")]
    resume: Vec<String>,
}

#[derive(prost::Message)]
struct StoredCapacity {
    #[prost(string, tag = "1")]
    zone: String,
    #[prost(uint32, tag = "2")]
    capacity: u32,
}

#[derive(prost::Message)]
struct StoredDelete {
    #[prost(bool, tag = "1")]
    archive: bool,
    #[prost(bool, tag = "2")]
    force: bool,
}

#[derive(prost::Message)]
struct StoredTransfer {
    #[prost(bytes = "vec", tag = "1")]
    hold: Vec<u8>,
    #[prost(string, tag = "2")]
    buyer: String,
    #[prost(uint64, optional, tag = "3")]
    fence: Option<u64>,
    #[prost(uint32, tag = "4")]
    entitlements: u32,
}

#[derive(prost::Message)]
struct StoredStep {
    #[prost(bytes = "vec", tag = "1")]
    bundle: Vec<u8>,
    #[prost(string, tag = "2")]
    lead_trip: String,
    #[prost(uint32, tag = "3")]
    action: u32,
    #[prost(bytes = "vec", tag = "4")]
    argument: Vec<u8>,
}

impl StoredStep {
    fn of(BundleStep { bundle, lead_trip, action }: &BundleStep) -> Self {
        let (action, argument) = match action {
            BundleAction::Pin(None) => (step::PIN, Vec::new()),
            BundleAction::Pin(Some(LatePolicy::Refuse)) => (step::PIN_REFUSING, Vec::new()),
            BundleAction::Pin(Some(LatePolicy::Reacquire)) => (step::PIN_REACQUIRING, Vec::new()),
            BundleAction::Commit => (step::COMMIT, Vec::new()),
            BundleAction::Confirm => (step::CONFIRM, Vec::new()),
            BundleAction::Abort { failure, failed_to_confirm: false } => {
                (step::ABORT, failure.clone())
            }
            BundleAction::Abort { failure, failed_to_confirm: true } => {
                (step::ABORT_OF_CONFIRM, failure.clone())
            }
            BundleAction::Link(links) => (step::LINK, links.encode_to_vec()),
            BundleAction::Begin(intent) => (step::BEGIN, intent.encode_to_vec()),
            BundleAction::End(intent) => (step::END, intent.encode_to_vec()),
            BundleAction::Suspend => (step::SUSPEND, Vec::new()),
            BundleAction::Join(part) => (step::JOIN, part.encode_to_vec()),
        };
        let bundle = bundle.as_bytes().to_vec();
        let lead_trip = lead_trip.as_str().to_owned();
        Self { bundle, lead_trip, action, argument }
    }

    fn load(self) -> Result<BundleStep, DecodeError> {
        let action = match (self.action, self.argument.len()) {
            (step::PIN, 0) => BundleAction::Pin(None),
            (step::PIN_REFUSING, 0) => BundleAction::Pin(Some(LatePolicy::Refuse)),
            (step::PIN_REACQUIRING, 0) => BundleAction::Pin(Some(LatePolicy::Reacquire)),
            (step::COMMIT, 0) => BundleAction::Commit,
            (step::CONFIRM, 0) => BundleAction::Confirm,
            (step::ABORT | step::ABORT_OF_CONFIRM, _) => BundleAction::Abort {
                failure: self.argument,
                failed_to_confirm: self.action == step::ABORT_OF_CONFIRM,
            },
            (step::LINK, _) => BundleAction::Link(decode_message(&self.argument)?),
            (step::BEGIN, _) => BundleAction::Begin(decode_message(&self.argument)?),
            (step::END, _) => BundleAction::End(decode_message(&self.argument)?),
            (step::SUSPEND, 0) => BundleAction::Suspend,
            (step::JOIN, _) => BundleAction::Join(Box::new(decode_message(&self.argument)?)),
            _ => return invalid("step of a bundle"),
        };
        if !action.is_valid() {
            return invalid("step of a bundle");
        }
        Ok(BundleStep {
            bundle: HoldId::from_slice(&self.bundle).or(invalid("hold id"))?,
            lead_trip: TripId::new(&self.lead_trip).or(invalid("trip id"))?,
            action,
        })
    }
}

#[derive(PartialEq, prost::Message)]
pub(crate) struct StoredJoin {
    #[prost(bytes = "vec", tag = "1")]
    hold: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    request: Vec<u8>,
    #[prost(message, required, tag = "3")]
    options: HoldOptions,
    #[prost(message, optional, tag = "4")]
    conditions: Option<Conditions>,
}

impl StoredJoin {
    pub(crate) fn of(Join { hold, request, options, conditions }: &Join) -> Self {
        Self {
            hold: hold.as_bytes().to_vec(),
            request: to_bytes(|out| command::put_best(out, request)),
            options: options.clone(),
            conditions: (!conditions.is_empty()).then(|| conditions.clone()),
        }
    }

    pub(crate) fn load(self) -> Result<Join, DecodeError> {
        if self.conditions.as_ref().is_some_and(Conditions::is_empty) {
            return invalid("set of conditions");
        }
        let conditions = self.conditions.unwrap_or_default();
        self.options
            .borrowed()
            .validate()
            .and(conditions.validate_entry())
            .or_else(|error| invalid(error.field))?;
        Ok(Join {
            hold: HoldId::from_slice(&self.hold).or(invalid("hold id"))?,
            request: from_bytes(&self.request, command::get_best)?,
            options: self.options,
            conditions,
        })
    }
}

pub(crate) fn put(out: &mut Vec<u8>, manage: &Manage, layouts: Layouts) {
    match manage {
        Manage::Open(trip, policy) => {
            out.push(tag::OPEN);
            open::put(out, trip, layouts);
            put_message(out, policy);
        }
        Manage::Update(update) => {
            out.push(tag::UPDATE);
            put_message(out, &store_update(update));
        }
        Manage::CancelTrip => out.push(tag::CANCEL_TRIP),
        &Manage::Delete { archive, force } => {
            out.push(tag::DELETE);
            put_message(out, &StoredDelete { archive, force });
        }
        Manage::ArchiveIfDue => out.push(tag::ARCHIVE_IF_DUE),
        Manage::SetChannel(channel) => {
            out.push(tag::SET_CHANNEL);
            put_message(out, channel);
        }
        Manage::Transfer(Transfer { hold, buyer, fence, entitlements }) => {
            out.push(tag::TRANSFER);
            let stored = StoredTransfer {
                hold: hold.as_bytes().to_vec(),
                buyer: buyer.as_str().to_owned(),
                fence: fence.map(Fence::get),
                entitlements: entitlements.bits(),
            };
            put_message(out, &stored);
        }
        Manage::JoinWaitlist(join) => {
            out.push(tag::JOIN_WAITLIST);
            put_message(out, &StoredJoin::of(join));
        }
        Manage::LeaveWaitlist(hold) => {
            out.push(tag::LEAVE_WAITLIST);
            out.extend_from_slice(hold.as_bytes());
        }
        Manage::OpenDetailed(trip, policy, details) => {
            out.push(tag::OPEN_DETAILED);
            open::put(out, trip, layouts);
            put_message(out, policy);
            put_message(out, &**details);
        }
        Manage::OpenFromFile(trip, policy, details, file) => {
            out.push(tag::OPEN_FROM_FILE);
            open::put(out, trip, layouts);
            put_message(out, policy);
            put_message(out, &**details);
            out.extend_from_slice(&file.0.to_le_bytes());
        }
        Manage::CancelTripIf(guard) => {
            out.push(tag::CANCEL_TRIP_IF);
            put_message(out, guard);
        }
        Manage::CancelNotDeparted(guard) => {
            out.push(tag::CANCEL_NOT_DEPARTED);
            put_message(out, guard);
        }
        Manage::CancelTripWith(cancellation) => {
            out.push(tag::CANCEL_TRIP_WITH);
            put_message(out, cancellation);
        }
        Manage::SetClass(update) => {
            out.push(tag::SET_CLASS);
            put_message(out, update);
        }
        Manage::SetClasses(changes) => {
            out.push(tag::SET_CLASSES);
            put_message(out, changes);
        }
        Manage::Bundle(step) => {
            out.push(tag::BUNDLE);
            put_message(out, &StoredStep::of(step));
        }
        Manage::Restore(step) => {
            out.push(tag::RESTORE);
            restore::put(out, step, layouts);
        }
        Manage::Load(load) => {
            out.push(tag::LOAD);
            put_message(out, &**load);
        }
        Manage::PauseSales(pause) => {
            out.push(tag::PAUSE_SALES);
            put_message(out, pause);
        }
    }
}

/// Leaves out what an upgrade of the cluster or the client can change between two attempts. That
/// includes the layout that a node has read from a file.
pub(crate) fn put_for_fingerprint(out: &mut Vec<u8>, manage: &Manage) {
    match manage {
        Manage::Update(update) => {
            let mut update = Update { may_omit_selection_rules: false, ..(**update).clone() };
            if update.layout_file.is_some() {
                update.layout = None;
            }
            // A node of the previous release logs the same request as `All`.
            if matches!(update.rule_scope, RuleScope::Given(_)) {
                update.rule_scope = RuleScope::All;
            }
            put(out, &Manage::Update(Box::new(update)), Layouts::ByDigest);
        }
        Manage::OpenFromFile(trip, policy, details, file) => {
            out.push(tag::OPEN_FROM_FILE);
            open::put_without_layout(out, trip);
            put_message(out, policy);
            put_message(out, &**details);
            out.extend_from_slice(&file.0.to_le_bytes());
        }
        _ => put(out, manage, Layouts::ByDigest),
    }
}

pub(crate) fn get(reader: &mut Reader<'_>, resolver: Resolver<'_>) -> Result<Manage, DecodeError> {
    Ok(match reader.byte()? {
        tag::OPEN => Manage::Open(Arc::new(open::get(reader, resolver)?), reader.message()?),
        tag::UPDATE => Manage::Update(Box::new(load_update(reader.message()?)?)),
        tag::CANCEL_TRIP => Manage::CancelTrip,
        tag::DELETE => {
            let StoredDelete { archive, force } = reader.message()?;
            Manage::Delete { archive, force }
        }
        tag::ARCHIVE_IF_DUE => Manage::ArchiveIfDue,
        tag::SET_CHANNEL => Manage::SetChannel(reader.message()?),
        tag::TRANSFER => {
            let StoredTransfer { hold, buyer, fence, entitlements } = reader.message()?;
            Manage::Transfer(Transfer {
                hold: HoldId::from_slice(&hold).or(invalid("hold id"))?,
                buyer: BuyerId::new(&buyer).or(invalid("buyer"))?,
                fence: fence.map(Fence::new),
                entitlements: Attributes::from_bits(entitlements),
            })
        }
        tag::JOIN_WAITLIST => Manage::JoinWaitlist(reader.message::<StoredJoin>()?.load()?),
        tag::LEAVE_WAITLIST => Manage::LeaveWaitlist(reader.hold()?),
        tag::OPEN_DETAILED => Manage::OpenDetailed(
            Arc::new(open::get(reader, resolver)?),
            reader.message()?,
            Arc::new(reader.message()?),
        ),
        tag::OPEN_FROM_FILE => Manage::OpenFromFile(
            Arc::new(open::get(reader, resolver)?),
            reader.message()?,
            Arc::new(reader.message()?),
            FileHash(u64::from_le_bytes(reader.array()?)),
        ),
        tag::CANCEL_TRIP_IF => Manage::CancelTripIf(reader.message()?),
        tag::CANCEL_NOT_DEPARTED => Manage::CancelNotDeparted(reader.message()?),
        tag::CANCEL_TRIP_WITH => Manage::CancelTripWith(reader.message()?),
        tag::SET_CLASS => Manage::SetClass(reader.message()?),
        tag::BUNDLE => Manage::Bundle(reader.message::<StoredStep>()?.load()?),
        tag::RESTORE => Manage::Restore(Box::new(restore::get(reader, resolver)?)),
        tag::SET_CLASSES => Manage::SetClasses(reader.message()?),
        tag::PAUSE_SALES => Manage::PauseSales(reader.message()?),
        tag::LOAD => Manage::Load(Box::new(reader.message()?)),
        _ => return invalid("command"),
    })
}

fn store_update(update: &Update) -> StoredUpdate {
    let Update {
        title,
        stops,
        rename_stops,
        keep_seats,
        rules,
        rule_scope,
        may_omit_selection_rules,
        capacities,
        layout,
        layout_file,
        force,
        displace,
        stop_patches,
        block,
        unblock,
        other_zones,
        suspend,
        resume,
        if_version,
        source,
        stop_details,
        source_key,
        zone_mapping,
        if_plan,
        departed_stops,
        keep_past_departures,
        shorten_rides,
    } = update;
    let (named_rules, given_rules) = match *rule_scope {
        RuleScope::All => (None, None),
        RuleScope::Named(named) => (Some(named.0), None),
        RuleScope::Given(given) => (None, Some(given.0)),
    };
    StoredUpdate {
        named_rules,
        given_rules,
        title: title.as_deref().map(String::from),
        stops: stops.as_ref().map(|stops| to_bytes(|out| open::put_stops(out, stops))),
        rename_stops: *rename_stops,
        keep_seats: *keep_seats,
        rules: rules.as_ref().map(|(rules, _)| to_bytes(|out| open::put_rules(out, rules))),
        policy: rules.as_ref().map(|(_, policy)| *policy),
        may_omit_selection_rules: *may_omit_selection_rules,
        capacities: capacities
            .iter()
            .map(|(zone, capacity)| StoredCapacity { zone: zone.to_string(), capacity: *capacity })
            .collect(),
        layout: layout.as_ref().map(|layout| to_bytes(|out| layout.write_canonical(out))),
        layout_file: layout_file.map(|file| file.0),
        force: *force,
        displace: *displace,
        stop_patches: stop_patches.clone(),
        block: block.clone(),
        unblock: unblock.iter().map(|id| id.as_bytes().to_vec()).collect(),
        other_zones: other_zones.clone(),
        suspend: suspend.clone(),
        resume: resume.clone(),
        if_version: *if_version,
        source: *source,
        stop_details: stop_details.clone(),
        source_key: source_key.clone(),
        zone_mapping: zone_mapping.clone(),
        if_plan: *if_plan,
        departed_stops: *departed_stops,
        keep_past_departures: *keep_past_departures,
        shorten_rides: *shorten_rides,
    }
}

fn load_update(stored: StoredUpdate) -> Result<Update, DecodeError> {
    let rules = match (stored.rules, stored.policy) {
        (Some(rules), Some(policy)) => Some((from_bytes(&rules, open::get_rules)?, policy)),
        (None, None) => None,
        _ => return invalid("set of rules"),
    };
    let rule_scope = match (stored.named_rules, stored.given_rules) {
        (None, None) => RuleScope::All,
        (Some(bits), None) => RuleScope::Named(RuleSet(bits)),
        (None, Some(bits)) => RuleScope::Given(RuleSet(bits)),
        (Some(_), Some(_)) => return invalid("scope of rules"),
    };
    Ok(Update {
        title: stored.title.map(Box::from),
        stops: stored.stops.map(|bytes| from_bytes(&bytes, open::get_stops)).transpose()?,
        rename_stops: stored.rename_stops,
        keep_seats: stored.keep_seats,
        rules,
        rule_scope,
        may_omit_selection_rules: stored.may_omit_selection_rules,
        capacities: stored
            .capacities
            .into_iter()
            .map(|new| (new.zone.into(), new.capacity))
            .collect(),
        layout: stored
            .layout
            .map(|bytes| from_bytes(&bytes, layout::get))
            .transpose()?
            .map(Arc::new),
        layout_file: stored.layout_file.map(FileHash),
        force: stored.force,
        displace: stored.displace,
        stop_patches: stored.stop_patches,
        block: stored.block,
        unblock: stored
            .unblock
            .iter()
            .map(|id| HoldId::from_slice(id).or(invalid("block id")))
            .collect::<Result<_, _>>()?,
        other_zones: stored.other_zones,
        suspend: stored.suspend,
        resume: stored.resume,
        if_version: stored.if_version,
        source: stored.source,
        stop_details: stored.stop_details,
        source_key: stored.source_key,
        zone_mapping: stored.zone_mapping,
        if_plan: stored.if_plan,
        departed_stops: stored.departed_stops,
        keep_past_departures: stored.keep_past_departures,
        shorten_rides: stored.shorten_rides,
    })
}
