//! A trip's log time is monotonic even if entry timestamps are not. No hold expires early, and a
//! confirm after the deadline succeeds only by reacquiring the seats and reporting that. An outage
//! postpones the deadlines of live holds by exactly its credit.

use std::collections::BTreeMap;

use actors::ids::{HoldId, Timestamp, TripId};
use actors::seat_map::{CommandBody, Lateness, Manage, Refusal, Reply, SeatMap};

use super::effects::Effects;
use super::offers::Offers;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct Expiry {
    newest: BTreeMap<TripId, Timestamp>,
    /// The deadlines of the holds that have not been confirmed, released or passed by log time.
    deadlines: BTreeMap<TripId, BTreeMap<HoldId, Timestamp>>,
    offers: Offers,
    effects: Effects,
}

impl Invariant for Expiry {
    fn name(&self) -> &'static str {
        "expiry"
    }

    fn demands(&self) -> &'static str {
        "holds are confirmed only before their deadline and never expire early"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.offers.observe(observation);
        self.effects.observe(observation);
        if let Observation::Deciding { trip, credit_ms, .. } = *observation {
            for deadline in self.deadlines.entry(trip.clone()).or_default().values_mut() {
                *deadline = deadline.plus_ms(credit_ms);
            }
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = event else {
            return Ok(());
        };
        let what = |what: String| Err(format!("trip {} at {position}: {what}", trip.as_str()));
        let at = &map.view().clock();
        let newest = self.newest.entry((*trip).clone()).or_default();
        if *at < *newest {
            return what(format!("log time went back from {newest:?} to {at:?}"));
        }
        *newest = *at;
        let deadlines = self.deadlines.entry((*trip).clone()).or_default();
        deadlines.retain(|_, deadline| *at < *deadline);
        let offers = self.offers.before.iter().chain(&self.offers.after);
        deadlines.extend(offers.map(|offer| (offer.hold, offer.expires_at)));
        match outcome {
            _ if map.was_replayed() => {}
            Ok(reply) => {
                let replies = self.effects.of(command, reply, map);
                return replies.iter().try_for_each(|reply| follow(deadlines, reply)).or_else(what);
            }
            Err(Refusal::HoldExpired { .. } | Refusal::HoldLost { .. }) => {
                let hold = match &command.body {
                    CommandBody::Confirm(confirm) => confirm.hold,
                    CommandBody::Extend(extend) => extend.hold,
                    CommandBody::BeginPayment(payment) => payment.hold,
                    CommandBody::Release(release) => release.hold,
                    CommandBody::Swap(swap) => swap.hold,
                    body => match body.manage() {
                        Some(Manage::Bundle(step)) if is_lost_exchange(map, step.bundle) => {
                            return Ok(());
                        }
                        Some(Manage::Bundle(step)) => step.bundle,
                        _ => return Ok(()),
                    },
                };
                if deadlines.contains_key(&hold) {
                    return what(format!("hold {hold} expired before its deadline"));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// An exchange is refused like a hold that has lost its places, if it no longer has its whole ride.
fn is_lost_exchange(map: &SeatMap, part: HoldId) -> bool {
    let options = map.view().hold_options(part);
    let is_curtailed = options.sold_ride().is_some_and(|it| it.is_displaced || it.is_shortened());
    options.exchange.is_some() && (map.is_cancelled() || is_curtailed)
}

fn follow(deadlines: &mut BTreeMap<HoldId, Timestamp>, reply: &Reply) -> Result<(), String> {
    match reply {
        Reply::Held(grant) => {
            deadlines.insert(grant.hold, grant.expires_at);
        }
        Reply::Extended { hold, expires_at } | Reply::Paying { hold, expires_at } => {
            let deadline = deadlines.entry(*hold).or_insert(*expires_at);
            *deadline = (*deadline).max(*expires_at);
        }
        Reply::Confirmed { hold, late, .. } => match (deadlines.remove(hold), late) {
            (None, Lateness::InTime) => {
                return Err(format!("hold {hold} was confirmed after its deadline"));
            }
            (Some(_), Lateness::Reacquired) => {
                return Err(format!("hold {hold} expired before its deadline"));
            }
            _ => {}
        },
        Reply::Released { hold } => {
            deadlines.remove(hold);
        }
        _ => {}
    }
    Ok(())
}
