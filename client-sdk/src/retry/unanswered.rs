//! Tracks commands with unknown outcomes, so that a later call can mark them as `resent`.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use proto::ids::CommandId;
use proto::pb::pipeline_command::Command;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::error::Error;

/// Minimum retention, unless [`MAX_YOUNG`] is reached. Callers retry within seconds or minutes.
const RETENTION: Duration = Duration::from_secs(300);

/// Maximum keys per generation. Two full generations take about 2 MiB.
const MAX_YOUNG: usize = 1 << 16;

/// A client's commands that were sent but got no reply.
///
/// While the set is empty, a call costs one atomic load. Otherwise it costs a lookup under a lock.
#[derive(Debug, Default)]
pub(crate) struct Unanswered {
    any: AtomicBool,
    commands: Mutex<Commands>,
}

/// Tracks one call. If dropped while the outcome is unknown, including on cancellation, it adds the
/// command to [`Unanswered`].
#[derive(Debug)]
pub(crate) struct TrackedCall<'a> {
    all: &'a Unanswered,
    command: Subject<'a>,
    /// Whether an earlier call with this command had an unknown outcome.
    is_retry: bool,
    /// Whether the command may have executed or may still execute.
    in_doubt: AtomicBool,
}

/// How a call has ended.
pub(crate) struct Ended<T> {
    pub(crate) result: Result<T, Error>,
    /// Whether one of its own attempts is open or lost.
    pub(crate) has_unanswered: bool,
}

/// What a call sends.
#[derive(Clone, Copy, Debug)]
enum Subject<'a> {
    Pipelined(&'a Command),
    Unary(CommandId),
}

impl Unanswered {
    /// Starts tracking a call.
    pub(crate) fn track<'a>(&'a self, command: &'a Command) -> TrackedCall<'a> {
        self.start(Subject::Pipelined(command))
    }

    /// Starts tracking a unary command.
    pub(crate) fn track_unary(&self, id: CommandId) -> TrackedCall<'_> {
        self.start(Subject::Unary(id))
    }

    fn start<'a>(&'a self, command: Subject<'a>) -> TrackedCall<'a> {
        let is_retry = self.any.load(Ordering::Relaxed) && self.has(command);
        TrackedCall { all: self, command, is_retry, in_doubt: is_retry.into() }
    }

    #[cold]
    fn has(&self, command: Subject<'_>) -> bool {
        let key = key(command);
        self.change(|commands| commands.has(key))
    }

    #[cold]
    fn add(&self, command: Subject<'_>) {
        let key = key(command);
        self.change(|commands| commands.add(key));
    }

    #[cold]
    fn remove(&self, command: Subject<'_>) {
        let key = key(command);
        self.change(|commands| commands.remove(key));
    }

    fn change<T>(&self, change: impl FnOnce(&mut Commands) -> T) -> T {
        let mut commands = self.commands.lock();
        let forgotten = commands.forget_old(Instant::now());
        let result = change(&mut commands);
        self.any.store(!commands.is_empty(), Ordering::Relaxed);
        drop(commands);
        // Free the evicted keys outside the lock, since there may be many.
        drop(forgotten);
        result
    }
}

impl TrackedCall<'_> {
    /// Whether an earlier call with this command had an unknown outcome.
    pub(crate) fn is_retry(&self) -> bool {
        self.is_retry
    }

    /// Records that the command may execute from now on.
    pub(crate) fn set_in_doubt(&self) {
        self.in_doubt.store(true, Ordering::Relaxed);
    }

    /// Ends the tracking, unless the outcome is unknown.
    pub(crate) fn finish<T>(self, ended: Ended<T>) -> Result<T, Error> {
        let is_unknown = ended.result.as_ref().is_err_and(Error::may_have_executed);
        // Only a newly lost attempt renews the retention. Otherwise a caller that keeps retrying
        // a refusal that is never final, such as that of a deleted trip, would never get it.
        self.in_doubt.store(is_unknown && ended.has_unanswered, Ordering::Relaxed);
        if self.is_retry && !is_unknown {
            self.all.remove(self.command);
        }
        ended.result
    }
}

impl Drop for TrackedCall<'_> {
    fn drop(&mut self) {
        if *self.in_doubt.get_mut() {
            self.all.add(self.command);
        }
    }
}

/// Hashes a command's identity: its type, target and id.
fn key(subject: Subject<'_>) -> u64 {
    let command = match subject {
        Subject::Pipelined(command) => command,
        Subject::Unary(id) => return xxh3_64_with_seed(id.as_bytes(), 0),
    };
    let (id, target) = command.ids();
    let target = target.map_or(&[][..], |target| target);
    // An id that the node derives also depends on these fields.
    let (about, fields) = match command {
        Command::Confirm(r) => (target, (r.late as u64) << 8 ^ r.fence << 16),
        Command::Cancel(r) => (target, r.fence << 16),
        Command::OpenTrip(r) => (r.trip_id.as_bytes(), 0),
        _ => (target, 0),
    };
    xxh3_64_with_seed(id, xxh3_64_with_seed(about, command.kind() as u64 ^ fields))
}

/// Two generations of keys. When the young one expires or fills up, it replaces the old one.
#[derive(Debug, Default)]
struct Commands {
    young: BTreeSet<u64>,
    old: BTreeSet<u64>,
    /// When the younger generation began.
    since: Option<Instant>,
}

impl Commands {
    fn is_empty(&self) -> bool {
        self.young.is_empty() && self.old.is_empty()
    }

    fn has(&self, key: u64) -> bool {
        self.young.contains(&key) || self.old.contains(&key)
    }

    fn add(&mut self, key: u64) {
        self.young.insert(key);
    }

    fn remove(&mut self, key: u64) {
        self.young.remove(&key);
        self.old.remove(&key);
    }

    /// Rotates the generations if due, and returns the evicted keys.
    fn forget_old(&mut self, now: Instant) -> BTreeSet<u64> {
        let since = *self.since.get_or_insert(now);
        if now - since < RETENTION && self.young.len() < MAX_YOUNG {
            return BTreeSet::new();
        }
        self.since = Some(now);
        std::mem::replace(&mut self.old, std::mem::take(&mut self.young))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::pb::ReleaseRequest;

    fn command(hold: &'static str) -> Command {
        Command::Release(ReleaseRequest { hold_id: hold.into(), ..Default::default() })
    }

    /// Simulates a call cancelled while its command is in flight.
    fn leave(all: &Unanswered, command: &Command) {
        all.track(command).set_in_doubt();
    }

    #[test]
    fn only_unknown_outcomes_are_tracked() {
        let all = Unanswered::default();
        let one = command("one");
        let other = command("other");
        drop(all.track(&one));
        assert!(!all.track(&one).is_retry(), "it was never sent");
        leave(&all, &one);
        assert!(all.track(&one).is_retry());
        assert!(!all.track(&other).is_retry());
        // The command stays tracked until it gets a reply.
        assert!(all.track(&one).is_retry());
        all.track(&one).finish(Ended { result: Ok(()), has_unanswered: false }).unwrap();
        assert!(!all.track(&one).is_retry());
        assert!(!all.any.load(Ordering::Relaxed), "the next call pays nothing");
    }

    #[tokio::test(start_paused = true)]
    async fn only_retries_that_lose_an_attempt_keep_a_command_in_doubt() {
        for has_unanswered in [false, true] {
            let all = Unanswered::default();
            let one = command("one");
            leave(&all, &one);
            for _ in 0..2 {
                let result = Err::<(), _>(Error::Unknown { message: String::new() });
                let retry = all.track(&one);
                assert!(retry.is_retry());
                retry.finish(Ended { result, has_unanswered }).unwrap_err();
                tokio::time::advance(RETENTION).await;
            }
            assert_eq!(all.track(&one).is_retry(), has_unanswered);
        }
    }

    #[test]
    fn old_entries_are_evicted() {
        let mut commands = Commands::default();
        let begin = Instant::now();
        commands.forget_old(begin);
        commands.add(1);
        commands.forget_old(begin + RETENTION);
        assert!(commands.has(1));
        commands.forget_old(begin + 2 * RETENTION);
        assert!(commands.is_empty());
    }

    #[test]
    fn memory_is_bounded() {
        let mut commands = Commands::default();
        let now = Instant::now();
        for key in 0..10 * MAX_YOUNG as u64 {
            commands.forget_old(now);
            commands.add(key);
        }
        assert!(commands.has(10 * MAX_YOUNG as u64 - 1));
        assert!(commands.young.len() + commands.old.len() <= 2 * MAX_YOUNG);
    }
}
