//! The history that a record keeps while it is live: its changes and the outcomes of the commands
//! that made them. It is rarely read, so it stays encoded.

use proto::ids::{BuyerId, CommandId, Legs, LogPosition, Timestamp};

use super::error::DecodeError;
use super::finished::{self, Finished};
use super::stored_outcome::StoredOutcome;
use super::tags;
use super::wire::{Reader, invalid, put_legs, put_number, put_places, put_text};
use crate::seat_map::model::limits::MAX_RESTORED_COMMANDS;
use crate::seat_map::model::{ChangeKind, HistorySummary, IntentKind, Places, Record, Refusal};

/// Fits a confirm and its outcome, which is all that most bookings have.
const FIRST_BYTES: usize = 80;

/// How the entry that [`put_outcome`] writes begins.
const COMMAND_AT_TIME_ZERO: [u8; 2] = [0, tags::entry::COMMAND];

pub(crate) enum Item {
    Step(Step),
    /// From here on the record has another buyer. Holds the previous one.
    BuyerReplaced(BuyerId),
    Outcome(Finished),
}

/// A change without the fields that its record has.
pub(crate) struct Step {
    pub(crate) version: u64,
    pub(crate) pos: LogPosition,
    pub(crate) at: Timestamp,
    pub(crate) kind: ChangeKind,
    pub(crate) legs: Legs,
    pub(crate) places: Places,
}

pub(crate) fn put_step(out: &mut Vec<u8>, step: &Step) {
    out.reserve(FIRST_BYTES.saturating_sub(out.len()));
    out.push(tags::history::STEP);
    for number in [step.version, step.pos.packed(), step.at.as_unix_ms(), step.kind as u64] {
        put_number(out, number);
    }
    put_legs(out, step.legs);
    put_places(out, &step.places);
}

pub(crate) fn put_replaced_buyer(out: &mut Vec<u8>, buyer: &BuyerId) {
    out.push(tags::history::BUYER_REPLACED);
    put_text(out, buyer.as_str());
}

pub(crate) fn put_outcome(out: &mut Vec<u8>, outcome: &Finished) {
    out.push(tags::history::OUTCOME);
    finished::put(out, Timestamp::default(), outcome);
}

pub(crate) fn validate(history: &[u8]) -> Result<(), DecodeError> {
    let mut reader = Reader::new(history);
    while !reader.is_at_end() {
        get(&mut reader)?;
    }
    Ok(())
}

/// The items of a validated history, oldest first.
pub(crate) fn items(history: &[u8]) -> impl Iterator<Item = Item> {
    let mut reader = Reader::new(history);
    std::iter::from_fn(move || {
        (!reader.is_at_end()).then(|| get(&mut reader).expect("it was validated"))
    })
}

/// The outcome of a command. Most commands are new, and a byte search shows that without decoding.
pub(crate) fn find_outcome(history: &[u8], wanted: CommandId) -> Option<Finished> {
    let bytes = wanted.as_bytes();
    history.windows(bytes.len()).find(|window| window == bytes)?;
    items(history).find_map(|item| match item {
        Item::Outcome(found @ Finished::Command { id, .. }) if id == wanted => Some(found),
        _ => None,
    })
}

/// Leaves out the confirm, because repeating it changes nothing.
pub(crate) fn summarize(record: &Record) -> HistorySummary {
    use StoredOutcome::{Confirmed, Reacquired};
    let mut first_buyer = None;
    let mut commands = Vec::new();
    for item in items(record.history()) {
        match item {
            Item::BuyerReplaced(buyer) => _ = first_buyer.get_or_insert(buyer),
            Item::Outcome(Finished::Command { answer: Confirmed(_) | Reacquired(_), .. }) => {}
            Item::Outcome(Finished::Command { id, .. }) => commands.push(id),
            Item::Outcome(Finished::Record(_)) | Item::Step(_) => {}
        }
    }
    commands.drain(..commands.len().saturating_sub(MAX_RESTORED_COMMANDS));
    let is_bundle_cancelled = record.intents().contains(&IntentKind::Cancel.into());
    let links = record.bundle().and_then(|mark| mark.links.as_ref());
    let extended_links = links.filter(|it| it.trips().count() > it.held().count()).cloned();
    HistorySummary { first_buyer, commands, is_bundle_cancelled, extended_links }
}

/// A history with this summary. A retry of one of its commands is refused as of `position`.
pub(crate) fn of_summary(summary: &HistorySummary, position: LogPosition) -> Vec<u8> {
    let mut out = Vec::new();
    summary.first_buyer.iter().for_each(|buyer| put_replaced_buyer(&mut out, buyer));
    for &id in &summary.commands {
        let answer = StoredOutcome::of(&Err(Refusal::IdReused));
        put_outcome(&mut out, &Finished::Command { id, fingerprint: 0, position, answer });
    }
    out
}

fn get(reader: &mut Reader<'_>) -> Result<Item, DecodeError> {
    Ok(match reader.byte()? {
        tags::history::STEP => Item::Step(Step {
            version: reader.number()?,
            pos: LogPosition::from_packed(reader.number()?),
            at: reader.timestamp()?,
            kind: ChangeKind::from_number(reader.small("change")?).map_or(invalid("change"), Ok)?,
            legs: reader.legs()?,
            places: reader.places()?,
        }),
        tags::history::BUYER_REPLACED => Item::BuyerReplaced(reader.buyer()?),
        // Only command outcomes: a record here would let decoding recurse.
        tags::history::OUTCOME if reader.rest().starts_with(&COMMAND_AT_TIME_ZERO) => {
            Item::Outcome(finished::get(reader)?.1)
        }
        _ => return invalid("history"),
    })
}
