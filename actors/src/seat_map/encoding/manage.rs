//! Encoding of management commands: a kind byte, then protobuf. Stops, rules, layouts and
//! requests for holds are embedded in their own encodings.

use std::sync::Arc;

use prost::Message as _;
use proto::ids::{BuyerId, Fence, HoldId, TripId};

use super::error::DecodeError;
use super::open::{self, Layouts, Resolver};
use super::tags::{bundle_step as step, manage as tag};
use super::update::{load_update, store_update};
use super::wire::{Reader, decode_message, from_bytes, invalid, put_message, to_bytes};
use super::{command, restore};
use crate::seat_map::model::{
    Attributes, BundleAction, BundleStep, Conditions, FileHash, HoldOptions, Join, LatePolicy,
    Manage, RuleScope, Transfer, Update,
};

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
