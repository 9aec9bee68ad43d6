//! Bounds the true time by the wall clocks of a group's voters.
//!
//! Any majority includes a right clock while only a minority is wrong. A time that a majority has
//! reached is therefore not in the future, and one that a majority has not passed is not in the
//! past. Neither bound needs the clocks to agree.

use mutants::hook;

use super::Replica;
use crate::config::millis;
use crate::machine::Machine;
use crate::transport::probe::Sample;

/// What the wall clocks of a group's voters say about the present time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum QuorumTime {
    /// No majority has responded recently.
    Unknown,
    /// This node is the only voter, or its peers were started without a wall clock.
    Unsupported,
    /// The latest time that a majority has reached and the earliest that a majority has not
    /// passed, in Unix milliseconds.
    Between(u64, u64),
}

/// How much of a clock's lead over a peer's may be attributed to the latency of the response.
const MAX_ASSUMED_LATENCY_MS: u64 = 500;

/// The earliest and the latest time that a clock may show now.
type Reading = (u64, u64);

impl<M: Machine> Replica<M> {
    pub(super) fn read_clocks(&self, own_ms: u64) -> QuorumTime {
        // In a joint configuration, the old voters are those that have kept the time so far.
        let stored = self.stored_membership();
        let Some(voters) = stored.get_joint_config().first() else { return QuorumTime::Unknown };
        if voters.iter().eq([&self.node_id()]) {
            return QuorumTime::Unsupported;
        }
        let read = |&voter: &u64| match voter == self.node_id() {
            true => Some(Some((own_ms, own_ms))),
            false => self.sample_of(voter).map(|sample| reading(&sample, own_ms)),
        };
        combine(&Vec::from_iter(voters.iter().filter_map(read)), voters.len())
    }
}

/// `None` if the peer reports no clock.
fn reading(sample: &Sample, own_ms: u64) -> Option<Reading> {
    let reported_ms = Some(sample.status.wall_clock_ms).filter(|&ms| ms > 0)?;
    let earliest = reported_ms.saturating_add(millis(sample.received_at.elapsed()));
    // Both terms were rounded down.
    let latest = reported_ms.saturating_add(millis(sample.sent_at.elapsed()) + 2);
    // Latency must not hold back a right clock, and a long round trip must not confirm a fast one.
    let confirmed = earliest..=latest.min(earliest.saturating_add(MAX_ASSUMED_LATENCY_MS));
    Some((if confirmed.contains(&own_ms) { own_ms } else { earliest }, latest))
}

/// `responses` has an element for each voter that has responded.
fn combine(responses: &[Option<Reading>], voters: usize) -> QuorumTime {
    let majority = voters / 2 + 1;
    let (mut earliest, mut latest): (Vec<u64>, Vec<u64>) =
        responses.iter().flatten().copied().unzip();
    if responses.len() < majority {
        return QuorumTime::Unknown;
    }
    if earliest.len() < majority {
        return QuorumTime::Unsupported;
    }
    earliest.sort_unstable();
    latest.sort_unstable();
    let reached = earliest[earliest.len() - majority];
    hook!(let reached = super::planted::trust_one_clock(reached, &earliest));
    QuorumTime::Between(reached, latest[majority - 1].max(reached))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proto::pb;
    use tokio::time::{Instant, advance};

    use super::*;

    fn of(clocks: &[u64], voters: usize) -> QuorumTime {
        combine(&Vec::from_iter(clocks.iter().map(|&ms| (ms > 0).then_some((ms, ms)))), voters)
    }

    #[test]
    fn a_minority_of_wrong_clocks_is_outvoted() {
        for clocks in [&[50, 50, 99][..], &[1, 50, 50], &[50, 99, 50, 99, 50], &[1, 50, 50, 50, 99]]
        {
            assert_eq!(of(clocks, clocks.len()), QuorumTime::Between(50, 50), "{clocks:?}");
        }
    }

    #[test]
    fn the_bounds_include_the_right_clock_while_a_voter_is_down() {
        assert_eq!(of(&[50, 99], 3), QuorumTime::Between(50, 99));
        assert_eq!(of(&[1, 50], 3), QuorumTime::Between(1, 50));
        assert_eq!(of(&[99, 99], 5), QuorumTime::Unknown);
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_round_trip_does_not_confirm_a_fast_clock() {
        let sent_at = Instant::now();
        advance(Duration::from_secs(30)).await;
        let status = pb::PeerStatus { wall_clock_ms: 1_000, ..Default::default() };
        let sample = Sample { status, sent_at, received_at: Instant::now() };
        for (own_ms, reached_ms) in [(900, 1_000), (1_500, 1_500), (1_501, 1_000), (9_000, 1_000)] {
            assert_eq!(reading(&sample, own_ms), Some((reached_ms, 31_002)), "{own_ms}");
        }
    }

    #[test]
    fn peers_without_a_clock_do_not_make_a_leader_wait() {
        assert_eq!(of(&[50, 0], 3), QuorumTime::Unsupported);
        assert_eq!(of(&[50, 0, 99], 3), QuorumTime::Between(50, 99));
    }
}
