//! What one coordinator has seen of a bundle.

use std::collections::BTreeMap;

use actors::ids::{HoldId, TripId};
use actors::seat_map::{BundleAction, BundleIntent, BundleLinks, BundleStep, Command, Manage};
use proto::pb::{self, Code, HoldState, Problem};

use super::PartResult;
use super::machine::{Call, Calls};
use super::part::Part;
use super::problems::{at, is_gone, is_refusal, is_transient};

#[derive(Clone)]
pub(super) struct View {
    pub(super) id: HoldId,
    /// The trip that the request names.
    pub(super) entry: TripId,
    /// The entry trip, until a part has been seen.
    pub(super) lead: TripId,
    /// Tells the parts from other holds with the same id. `None` until a part has been seen.
    pub(super) request_hash: Option<u64>,
    /// All that the parts know. Before cluster version 5, only the lead part lists the trips.
    pub(super) links: Option<BundleLinks>,
    /// Whether any reply has proved the commit. After a restore the lead part can lack it.
    pub(super) is_committed: bool,
    /// Whether the command leaves out the parts of an exchange that only end bookings.
    pub(super) skips_ending: bool,
    /// The last reply of each trip. A trip that has refused a command must be read again.
    parts: BTreeMap<TripId, Result<Part, Problem>>,
}

impl View {
    pub(super) fn new(entry: TripId, id: HoldId) -> Self {
        let lead = entry.clone();
        let parts = BTreeMap::new();
        Self {
            id,
            entry,
            lead,
            request_hash: None,
            links: None,
            is_committed: false,
            skips_ending: false,
            parts,
        }
    }

    /// Stores the result of a call, and returns its error.
    pub(super) fn record(&mut self, trip: TripId, result: PartResult) -> Option<Problem> {
        let result = result.and_then(|reply| self.accept(reply)).map_err(|why| at(&trip, why));
        let error = result.as_ref().err().cloned();
        match &error {
            Some(why) if is_refusal(why) && !is_gone(why) => self.parts.remove(&trip),
            _ => self.parts.insert(trip, result),
        };
        error
    }

    fn accept(&mut self, reply: pb::RunPartResponse) -> Result<Part, Problem> {
        let part = match (Part::new(reply), self.request_hash) {
            (part, None) => part?,
            (Ok(part), Some(hash))
                if part.mark.request_hash == hash && part.mark.lead_trip == self.lead.as_str() =>
            {
                part
            }
            _ => {
                let message = "the hold with this id is not a part of the bundle";
                return Err(Problem::new(Code::UnknownHold, message));
            }
        };
        let lead = TripId::new(&part.mark.lead_trip);
        self.lead = lead.map_err(|why| Problem::new(Code::Internal, why.to_string()))?;
        self.request_hash = Some(part.mark.request_hash);
        self.is_committed |= part.proves_commit();
        if let Some(links) = &part.mark.links {
            self.links.get_or_insert_with(|| links.clone()).merge(links);
        } else if !part.mark.trips.is_empty() {
            self.links.get_or_insert_with(|| BundleLinks::new(&part.mark.trips, None));
        }
        Ok(part)
    }

    /// Without a list of the trips, only the entry and the lead are known.
    pub(super) fn known_links(&self) -> BundleLinks {
        self.links.clone().unwrap_or_else(|| {
            let mut trips = vec![self.entry.to_string(), self.lead.to_string()];
            trips.dedup();
            BundleLinks::new(&trips, None)
        })
    }

    pub(super) fn trips(&self) -> Vec<TripId> {
        let links = self.known_links();
        let trips = links.trips().filter(|trip| !self.is_skipped(trip));
        trips.filter_map(|trip| TripId::new(trip).ok()).collect()
    }

    /// The trips on which the bundle has places.
    pub(super) fn new_trips(&self) -> Vec<TripId> {
        self.trips().into_iter().filter(|trip| !self.is_ending(trip.as_str())).collect()
    }

    /// The trips on which an exchange only ends bookings.
    pub(super) fn ending_trips(&self) -> Vec<TripId> {
        let links = self.known_links();
        let trips = links.trips().filter(|trip| links.is_ending(trip));
        trips.filter_map(|trip| TripId::new(trip).ok()).collect()
    }

    /// Whether the part on the trip belongs to an exchange, and only ends bookings.
    pub(super) fn is_ending(&self, trip: &str) -> bool {
        self.links.as_ref().is_some_and(|links| links.is_ending(trip))
    }

    fn is_skipped(&self, trip: &str) -> bool {
        self.skips_ending && self.is_ending(trip)
    }

    /// All trips but the lead.
    pub(super) fn others(&self) -> Vec<TripId> {
        self.trips().into_iter().filter(|trip| *trip != self.lead).collect()
    }

    pub(super) fn has_read(&self, trip: &TripId) -> bool {
        self.parts.contains_key(trip)
    }

    pub(super) fn part(&self, trip: &TripId) -> Option<&Part> {
        self.parts.get(trip)?.as_ref().ok()
    }

    pub(super) fn error(&self, trip: &TripId) -> Option<&Problem> {
        self.parts.get(trip)?.as_ref().err()
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = (&TripId, &Part)> {
        let parts = self.parts.iter().filter(|(trip, _)| !self.is_skipped(trip.as_str()));
        parts.filter_map(|(trip, part)| Some((trip, part.as_ref().ok()?)))
    }

    pub(super) fn any(&self, is_wanted: impl Fn(&Part) -> bool) -> bool {
        self.parts().any(|(_, part)| is_wanted(part))
    }

    /// Fails with the first matching error that a trip has last answered.
    pub(super) fn fail_if(&self, is_wanted: impl Fn(&Problem) -> bool) -> Result<(), Problem> {
        let mut errors = self.parts.values().filter_map(|part| part.as_ref().err());
        errors
            .find(|why| is_wanted(why) && !self.is_skipped(&why.trip_id))
            .cloned()
            .map_or(Ok(()), Err)
    }

    pub(super) fn check_reachable(&self) -> Result<(), Problem> {
        self.fail_if(is_transient)
    }

    /// Makes this call to each trip without a known result.
    pub(super) fn unread(&self, call: &Call) -> Calls {
        let unread = self.trips().into_iter().filter(|trip| !self.has_read(trip));
        unread.map(|trip| (trip, call.clone())).collect()
    }

    pub(super) fn steps(
        &self,
        trips: impl IntoIterator<Item = TripId>,
        action: &BundleAction,
    ) -> Calls {
        let call = || {
            let step = BundleStep::new(self.id, self.lead.clone(), action.clone());
            let command = Command { id: self.id.into(), body: Manage::Bundle(step).into() };
            Call::Run { command, resent: false }
        };
        trips.into_iter().map(|trip| (trip, call())).collect()
    }

    pub(super) fn step_lead(&self, action: &BundleAction) -> Calls {
        self.steps([self.lead.clone()], action)
    }

    pub(super) fn step_if(
        &self,
        is_wanted: impl Fn(&Part) -> bool,
        action: &BundleAction,
    ) -> Calls {
        let wanted = self.parts().filter(|(_, part)| is_wanted(part));
        self.steps(wanted.map(|(trip, _)| trip.clone()), action)
    }

    /// Stores the intent on the wanted parts that lack it.
    pub(super) fn begin(&self, intent: &BundleIntent, is_wanted: impl Fn(&Part) -> bool) -> Calls {
        let lacks = |part: &Part| !part.has(intent) && is_wanted(part);
        self.step_if(lacks, &BundleAction::Begin(intent.clone()))
    }

    /// Removes the intent from the parts that still have it.
    pub(super) fn end(&self, intent: &BundleIntent) -> Calls {
        self.step_if(|part| part.has(intent), &BundleAction::End(intent.clone()))
    }

    /// Reads the remaining parts. Once all are read, completes the links of each.
    pub(super) fn read_or_link(&self) -> Calls {
        let reads = self.unread(&Call::Read);
        if !reads.is_empty() {
            return reads;
        }
        let Some(links) = &self.links else { return Calls::new() };
        let is_behind = |part: &Part| {
            part.has_places() && part.mark.links.clone().is_none_or(|mut own| own.merge(links))
        };
        self.step_if(is_behind, &BundleAction::Link(links.clone()))
    }

    /// Whether a part was released, so that the bundle can no longer be confirmed.
    pub(super) fn is_released(&self) -> bool {
        !self.is_committed && self.any(Part::is_released)
    }

    pub(super) fn describe(&self) -> pb::Bundle {
        let bundle_id = bytes::Bytes::copy_from_slice(self.id.as_bytes());
        let parts = Vec::from_iter(self.new_trips().iter().map(|trip| {
            let hold = self.part(trip).map(|part| part.hold.clone()).unwrap_or_default();
            pb::GetHoldResponse { trip_id: trip.to_string(), hold_id: bundle_id.clone(), ..hold }
        }));
        let state = overall_state(&parts, self.is_committed);
        let deadline = parts.iter().map(|part| part.expires_at_ms).min();
        let is_held = matches!(state, HoldState::Held | HoldState::Paying);
        let exchange = parts.iter().find_map(|part| part.exchange.as_ref());
        pb::Bundle {
            replaces: exchange.map(|links| links.replaces.clone()).unwrap_or_default(),
            bundle_id,
            lead_trip_id: self.lead.to_string(),
            state: state.into(),
            parts,
            expires_at_ms: if is_held { deadline.unwrap_or(0) } else { 0 },
            linked: !self.any(|part| part.has_places() && part.mark.links.is_none()),
        }
    }
}

fn overall_state(parts: &[pb::GetHoldResponse], is_committed: bool) -> HoldState {
    use HoldState::{Cancelled, Confirmed, Expired, Held, Paying, Released, Unspecified};
    let has = |state: &HoldState| parts.iter().any(|part| part.state() == *state);
    if is_committed {
        return if has(&Confirmed) || has(&Paying) { Confirmed } else { Cancelled };
    }
    // RELEASED would promise that the places are free.
    if has(&Released) && (has(&Held) || has(&Paying)) {
        return Unspecified;
    }
    [Released, Expired, Unspecified, Held].into_iter().find(has).unwrap_or(Paying)
}
