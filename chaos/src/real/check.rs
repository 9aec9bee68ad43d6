//! Final checks of a run: acknowledged commands survived, and replicas agree.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::{HoldId, ShardId, TripId};
use client_sdk::pb::{Code, HoldState};
use client_sdk::{Client, Error, Options, pb};
use serde::Serialize;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::cluster::{Cluster, SERVING_TIMEOUT};
use super::expected::{Entry, entries};
use super::history::{Deadlines, Record};
use super::plan::Plan;
use super::trips::seat_number;
use super::watchers::Watchers;

/// Polling interval for audit results.
const POLL: Duration = Duration::from_millis(50);

/// Maximum concurrent reads.
const READERS: usize = 64;

/// Results of the final checks.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Found {
    /// Replicas whose state was compared.
    pub replicas: u64,
    /// Number of replica violations, which come first in `violations`.
    pub replicas_wrong: u64,
    /// Holds read back.
    pub looked_up: u64,
    /// Acknowledged confirms that are missing.
    pub confirms_lost: u64,
    /// Unanswered confirms that took effect.
    pub unknown_confirmed: u64,
    /// Changes received by watchers.
    pub watched: u64,
    /// Number of watch violations, which come last in `violations`.
    pub watched_wrong: u64,
    /// All violations found.
    pub violations: Vec<String>,
}

/// Audits the replicas, reads back all holds and checks the watchers.
///
/// # Errors
/// If the cluster does not recover in time.
pub async fn check(
    cluster: &Cluster,
    plan: &Plan,
    records: &[Record],
    watchers: &Watchers,
) -> Result<Found, String> {
    check_with_deadlines(cluster, plan, records, watchers).await.map(|(found, _)| found)
}

/// Like [`check`], and also returns the deadlines that it read.
pub(super) async fn check_with_deadlines(
    cluster: &Cluster,
    plan: &Plan,
    records: &[Record],
    watchers: &Watchers,
) -> Result<(Found, Deadlines), String> {
    cluster.wait_until_led().await?;
    let options = Options::default().deadline(SERVING_TIMEOUT);
    let client = Client::connect(cluster.endpoints(), options).await.map_err(|e| e.to_string())?;
    let mut found = Found::default();
    let mut blocked = 0;
    for shard in 0..client.shard_count() {
        blocked += audit(&client, cluster, ShardId::new(shard), &mut found).await?;
    }
    // A staging cluster may have more.
    let were_blocked = plan.trips * plan.blocked * plan.legs;
    if blocked < were_blocked {
        let what = format!("expected {were_blocked} blocked places, found {blocked}");
        found.violations.push(what);
    }
    found.replicas_wrong = found.violations.len() as u64;
    let deadlines = read_back(&client, entries(records), &mut found).await?;
    let judged = watchers.judge(&client, records).await;
    let (watched, wrong) = judged.map_err(|error| format!("cannot read a trip: {error}"))?;
    found.watched = watched;
    found.watched_wrong = wrong.len() as u64;
    found.violations.extend(wrong);
    Ok((found, deadlines))
}

/// Audits all replicas of a shard at one index. Returns the number of blocked seat-legs.
async fn audit(
    client: &Client,
    cluster: &Cluster,
    shard: ShardId,
    found: &mut Found,
) -> Result<u64, String> {
    let index = client
        .start_audit(shard)
        .await
        .map_err(|error| format!("shard {shard} is unavailable: {error}"))?;
    let deadline = Instant::now() + SERVING_TIMEOUT;
    let mut digests = BTreeMap::new();
    let mut blocked = 0;
    for id in cluster.ids() {
        let answer = loop {
            let why = match client.get_audit(cluster.direct(id), shard, index).await {
                Ok(answer) if answer.ready => break answer,
                Ok(_) => format!("it has not reached entry {index}"),
                Err(error) => error.to_string(),
            };
            if Instant::now() >= deadline {
                return Err(format!("shard {shard} on node {id} did not recover: {why}"));
            }
            tokio::time::sleep(POLL).await;
        };
        found.replicas += 1;
        digests.insert(id, answer.digest);
        blocked = answer.blocked_seat_legs;
        found.violations.extend(
            wrong(&answer)
                .map(|what| format!("shard {shard} on node {id} at entry {index}: {what}")),
        );
    }
    let first = digests.values().next().copied();
    if digests.values().any(|digest| Some(*digest) != first) {
        let shown: Vec<String> =
            digests.iter().map(|(id, digest)| format!("node {id} {digest:016x}")).collect();
        let what = format!("shard {shard} differs at entry {index}: {}", shown.join(", "));
        found.violations.push(what);
    }
    Ok(blocked)
}

/// Violations within a single replica.
fn wrong(audit: &pb::GetAuditResponse) -> impl Iterator<Item = String> {
    let parts = audit.free_seat_legs
        + audit.held_seat_legs
        + audit.sold_seat_legs
        + audit.blocked_seat_legs;
    let sum = (parts != audit.capacity_seat_legs).then(|| {
        format!("seat counts add up to {parts}, but the capacity is {}", audit.capacity_seat_legs)
    });
    let fenced =
        (audit.fenced_trips > 0).then(|| format!("{} trips are fenced", audit.fenced_trips));
    audit.violations.iter().cloned().chain(sum).chain(fenced).collect::<Vec<_>>().into_iter()
}

/// Reads every acknowledged hold from the leader and compares it with the history.
async fn read_back(
    client: &Client,
    entries: Vec<Entry>,
    found: &mut Found,
) -> Result<Deadlines, String> {
    let mut deadlines = Deadlines::new();
    let room = Arc::new(Semaphore::new(READERS));
    let mut reads = JoinSet::new();
    for entry in entries.into_iter().filter(|entry| entry.held) {
        let client = client.clone();
        let room = Arc::clone(&room);
        reads.spawn(async move {
            let _place = room.acquire().await;
            let read = read(&client, &entry.trip, entry.hold).await;
            (entry, read)
        });
    }
    let mut sold: BTreeMap<(String, u32, u16), HoldId> = BTreeMap::new();
    while let Some(read) = reads.join_next().await {
        let (entry, read) = read.map_err(|error| error.to_string())?;
        found.looked_up += 1;
        let now = read.map_err(|error| format!("cannot read hold {}: {error}", entry.hold))?;
        deadlines.extend(now.as_ref().map(|now| (entry.hold, now.expires_at_ms)));
        if let Some(what) = judge(&entry, now.as_ref(), found) {
            let Entry { trip, hold, .. } = &entry;
            found.violations.push(format!("{trip}: hold {hold} {what}"));
        }
        if now.as_ref().is_some_and(|now| now.state() == HoldState::Confirmed) {
            for seat in seats(now.as_ref()) {
                for leg in entry.legs.0..entry.legs.1 {
                    let place = (entry.trip.clone(), seat, leg);
                    if let Some(other) = sold.insert(place, entry.hold) {
                        let Entry { trip, hold, .. } = &entry;
                        found.violations.push(format!(
                            "{trip}: seat {seat} on leg {leg} is sold to holds {other} and {hold}"
                        ));
                    }
                }
            }
        }
    }
    Ok(deadlines)
}

async fn read(
    client: &Client,
    trip: &str,
    hold: HoldId,
) -> Result<Option<pb::GetHoldResponse>, Error> {
    match client.get_hold(&TripId::new(trip)?, hold).await {
        Ok(found) => Ok(Some(found)),
        Err(Error::Refused(refusal)) if refusal.code == Code::UnknownHold => Ok(None),
        Err(error) => Err(error),
    }
}

/// The numbers of the seats that a hold has.
fn seats(now: Option<&pb::GetHoldResponse>) -> Vec<u32> {
    now.into_iter().flat_map(|now| &now.seats).filter_map(|name| seat_number(name)).collect()
}

/// Describes any mismatch between a hold's expected and actual state.
fn judge(entry: &Entry, now: Option<&pb::GetHoldResponse>, found: &mut Found) -> Option<String> {
    let state = now.map_or(HoldState::Unspecified, pb::GetHoldResponse::state);
    let has = seats(now);
    let whole = match entry.exchanged {
        true => has.len() == entry.seats.len(),
        false => has == entry.seats,
    };
    if entry.cancelled {
        let what = format!("was acknowledged as cancelled but is {}", state.as_str_name());
        return (state != HoldState::Cancelled).then_some(what);
    }
    if entry.confirmed {
        if state == HoldState::Confirmed && whole || state == HoldState::Cancelled && entry.open_end
        {
            return None;
        }
        found.confirms_lost += 1;
        return Some(format!("was acknowledged as confirmed but is {}", state.as_str_name()));
    }
    if entry.open_end && state == HoldState::Confirmed {
        found.unknown_confirmed += 1;
        return None;
    }
    match state {
        HoldState::Unspecified => Some("was granted but is unknown".to_owned()),
        HoldState::Confirmed => Some("was never confirmed but is a booking".to_owned()),
        HoldState::Held | HoldState::Paying if entry.released => {
            Some(format!("was acknowledged as released but is {}", state.as_str_name()))
        }
        HoldState::Released if !entry.released && !entry.open_end => {
            Some("is released, but no release was requested".to_owned())
        }
        _ => None,
    }
}
