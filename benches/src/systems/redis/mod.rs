//! Redis with one expiring key per seat and leg, set by an atomic Lua script or by `SET NX`.
//!
//! Requests are pipelined. With a replica, each write ends in one `WAIT`, which covers all
//! preceding commands.

mod counts;
mod group;
mod quorum;
mod quorum_client;
mod wire;

use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use self::group::Group;
pub use self::quorum::RedisQuorum;
use self::wire::{Value, Wire, put_digits, write_command};
use super::server::START_TIMEOUT;
use super::{Missing, installed, version};
use crate::lane::{Answer, Lane};
use crate::workload::{SeatRequest, Step};

/// Holds all seats and returns 1, or returns 0 if any is taken. ARGV: buyer, TTL in seconds. A
/// single seat needs only one call.
const HOLD: &str = "if #KEYS == 1 then \
                        return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'EX', ARGV[2]) and 1 or 0 end \
                    if redis.call('EXISTS', unpack(KEYS)) > 0 then return 0 end \
                    for i = 1, #KEYS do redis.call('SET', KEYS[i], ARGV[1], 'EX', ARGV[2]) end return 1";

/// Removes the TTLs and returns 1 if the buyer owns all seats, else 0. ARGV: buyer.
const CONFIRM: &str = "for i = 1, #KEYS do if redis.call('GET', KEYS[i]) ~= ARGV[1] then return 0 end end \
                       for i = 1, #KEYS do redis.call('PERSIST', KEYS[i]) end return 1";

/// Deletes the keys and returns 1 if the buyer owns all seats, else 0. ARGV: buyer.
const RELEASE: &str = "for i = 1, #KEYS do if redis.call('GET', KEYS[i]) ~= ARGV[1] then return 0 end end \
                       for i = 1, #KEYS do redis.call('DEL', KEYS[i]) end return 1";

/// Waits for one replica. The 10 s timeout matches the Seatgrid client's, so a disk stall shows up
/// as latency rather than failures.
const WAIT: [&[u8]; 3] = [b"WAIT", b"1", b"10000"];

/// Initial capacity of a key buffer.
const USUAL_KEY_BYTES: usize = 24;

/// How a hold is implemented in Redis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedisStrategy {
    /// A Lua script: every seat or none.
    Lua,
    /// `SET … NX EX` per seat. Not atomic: the client rolls back if any seat is taken.
    SetNx,
}

/// The AOF setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Persistence {
    /// Nothing: a crash loses every hold.
    None,
    /// Fsync every second: a crash loses the most recent holds.
    EverySecond,
    /// Fsync before each reply.
    Always,
}

impl Persistence {
    /// The server arguments. AOF rewriting is disabled so that it cannot disturb a trial.
    pub(crate) fn arguments(self) -> &'static [&'static str] {
        match self {
            Self::None => &["--save", "", "--appendonly", "no"],
            Self::EverySecond => &[
                "--save",
                "",
                "--appendonly",
                "yes",
                "--appendfsync",
                "everysec",
                "--auto-aof-rewrite-percentage",
                "0",
            ],
            Self::Always => &[
                "--save",
                "",
                "--appendonly",
                "yes",
                "--appendfsync",
                "always",
                "--auto-aof-rewrite-percentage",
                "0",
            ],
        }
    }
}

/// A running Redis primary with an optional replica.
#[derive(Debug)]
pub struct Redis {
    group: Group,
    scripts: Scripts,
    version: String,
}

impl Redis {
    /// Starts a Redis on ports and in folders of its own.
    ///
    /// # Errors
    /// When it is not installed, or does not start.
    pub async fn start(persistence: Persistence, replica: bool) -> Result<Self, Missing> {
        Self::start_with(persistence, replica, Duration::ZERO).await
    }

    /// Like [`Self::start`], with `round_trip` added between the primary and the replica.
    pub(crate) async fn start_with(
        persistence: Persistence,
        replica: bool,
        round_trip: Duration,
    ) -> Result<Self, Missing> {
        let program = installed("redis-server", "redis-server")?;
        let failed = |why| Missing::NotStarted { program: "redis-server", why };
        let group =
            Group::start(&program, persistence.arguments(), replica.into(), round_trip).await;
        let group = group.map_err(failed)?;
        let mut wire = Wire::connect(group.primary()).await.map_err(failed)?;
        let scripts = Scripts::load(&mut wire).await.map_err(failed)?;
        if replica {
            replica_follows(&mut wire).await.map_err(failed)?;
        }
        Ok(Self { group, scripts, version: version(&program) })
    }

    /// The server's version string.
    #[must_use]
    pub fn version(&self) -> &str {
        &self.version
    }

    pub(crate) fn url(&self) -> String {
        format!("redis://{}", self.group.primary())
    }

    /// The digest of the script that creates a hold.
    pub(crate) fn hold_script(&self) -> String {
        String::from_utf8_lossy(&self.scripts.hold).into_owned()
    }

    /// The server process ids.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        self.group.processes()
    }

    /// The data directories.
    #[must_use]
    pub fn folders(&self) -> Vec<PathBuf> {
        self.group.folders()
    }

    /// Deletes all holds.
    ///
    /// # Errors
    /// When the connection breaks.
    pub async fn empty(&self) -> io::Result<()> {
        Wire::connect(self.group.primary()).await?.call(&[b"FLUSHALL", b"SYNC"]).await.map(drop)
    }

    /// Opens a connection. `wait_for_replica`: every hold waits until a replica has it.
    ///
    /// # Errors
    /// If connecting fails.
    pub async fn lane(
        &self,
        asking: RedisStrategy,
        wait_for_replica: bool,
    ) -> io::Result<RedisLane> {
        let wire = Wire::connect(self.group.primary()).await?;
        let scripts = self.scripts.clone();
        let pending = VecDeque::new();
        let wait = wait_for_replica;
        Ok(RedisLane { wire, scripts, asking, wait, pending, unconfirmed: Vec::new() })
    }
}

/// The SHA digests of the loaded scripts.
#[derive(Clone, Debug)]
struct Scripts {
    hold: Vec<u8>,
    confirm: Vec<u8>,
    release: Vec<u8>,
}

impl Scripts {
    async fn load(wire: &mut Wire) -> io::Result<Self> {
        let mut names = Vec::new();
        for script in [HOLD, CONFIRM, RELEASE] {
            names.push(wire.call(&[b"SCRIPT", b"LOAD", script.as_bytes()]).await?.into_bytes());
        }
        let [hold, confirm, release] = names.try_into().expect("three were loaded");
        Ok(Self { hold, confirm, release })
    }
}

/// A connection that keeps requests in flight.
#[derive(Debug)]
pub struct RedisLane {
    wire: Wire,
    scripts: Scripts,
    asking: RedisStrategy,
    /// Whether replies wait for replication.
    wait: bool,
    /// Commands awaiting replies, in send order.
    pending: VecDeque<Pending>,
    /// Replies held back until `WAIT` returns.
    unconfirmed: Vec<(u32, Answer)>,
}

/// A command awaiting its reply.
#[derive(Clone, Copy, Debug)]
enum Pending {
    /// A request and its token.
    Request(SeatRequest, u32),
    /// The rollback of a partial hold.
    Undo,
    /// A `WAIT`.
    Wait,
}

impl Lane for RedisLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let keys = keys(ask);
        let mut digits = [(); 3].map(|()| itoa::Buffer::new());
        let [count, buyer, ttl] = &mut digits;
        let count = count.format(keys.len()).as_bytes();
        let buyer = buyer.format(ask.buyer).as_bytes();
        let ttl = ttl.format(ask.ttl_s).as_bytes();
        let out = &mut self.wire.out;
        let mut run = |script: &[u8], arguments: &[&[u8]]| {
            let mut words: Vec<&[u8]> = vec![b"EVALSHA", script, count];
            words.extend(keys.iter().map(Vec::as_slice));
            words.extend(arguments);
            write_command(out, &words);
        };
        match (ask.step, self.asking) {
            (Step::Hold, RedisStrategy::Lua) => run(&self.scripts.hold, &[buyer, ttl]),
            (Step::Hold, RedisStrategy::SetNx) => {
                for key in &keys {
                    write_command(out, &[b"SET", key, buyer, b"NX", b"EX", ttl]);
                }
            }
            (Step::Confirm, _) => run(&self.scripts.confirm, &[buyer]),
            (Step::Release, _) => run(&self.scripts.release, &[buyer]),
        }
        self.pending.push_back(Pending::Request(*ask, token));
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        let before = into.len();
        if self.wait && !matches!(self.pending.back(), None | Some(Pending::Wait)) {
            write_command(&mut self.wire.out, &WAIT);
            self.pending.push_back(Pending::Wait);
        }
        loop {
            self.wire.flush().await?;
            while let Some(pending) = self.pending.front().copied() {
                if !self.take(pending, into)? {
                    break;
                }
                self.pending.pop_front();
            }
            if into.len() > before {
                return Ok(());
            }
            self.wire.fill().await?;
        }
    }
}

impl RedisLane {
    /// Consumes a command's reply. Returns `false` if it is incomplete.
    fn take(&mut self, pending: Pending, into: &mut Vec<(u32, Answer)>) -> io::Result<bool> {
        let Pending::Request(ask, token) = pending else {
            let Some((value, end)) = self.wire.peek(0)? else { return Ok(false) };
            self.wire.consume(end);
            if let Pending::Wait = pending {
                let kept = matches!(value, Value::Number(1..));
                let answers = self.unconfirmed.drain(..);
                into.extend(
                    answers.map(|(token, answer)| (token, require_replication(answer, kept))),
                );
            }
            return Ok(true);
        };
        let mut end = 0;
        let mut granted = Vec::new();
        let one_by_one = ask.step == Step::Hold && self.asking == RedisStrategy::SetNx;
        for _ in 0..if one_by_one { ask.places() } else { 1 } {
            let Some((value, after)) = self.wire.peek(end)? else { return Ok(false) };
            granted
                .push(matches!(value, Value::Number(1)) || value == Value::Text("OK".to_owned()));
            end = after;
        }
        self.wire.consume(end);
        let held = granted.iter().all(|granted| *granted);
        if one_by_one && !held && granted.iter().any(|granted| *granted) {
            self.roll_back(&ask, &granted);
        }
        let answer = match (ask.step, held) {
            (Step::Hold, true) => Answer::Held,
            (Step::Hold, false) => Answer::Taken,
            (Step::Confirm | Step::Release, true) => Answer::Ended,
            (Step::Confirm | Step::Release, false) => Answer::Failed,
        };
        if self.wait { &mut self.unconfirmed } else { into }.push((token, answer));
        Ok(true)
    }

    /// Rolls back the granted seats of a partial hold.
    fn roll_back(&mut self, ask: &SeatRequest, granted: &[bool]) {
        let keys = keys(ask);
        let own = keys.iter().zip(granted).filter(|(_, granted)| **granted);
        let words: Vec<&[u8]> =
            std::iter::once(&b"DEL"[..]).chain(own.map(|(key, _)| key.as_slice())).collect();
        write_command(&mut self.wire.out, &words);
        self.pending.push_back(Pending::Undo);
    }
}

/// Counts an unreplicated write as failed.
fn require_replication(answer: Answer, kept: bool) -> Answer {
    match answer {
        Answer::Held | Answer::Ended if !kept => Answer::Failed,
        answer => answer,
    }
}

/// A key for each seat, or for each leg of each.
fn keys(ask: &SeatRequest) -> Vec<Vec<u8>> {
    let key = |seat, leg: Option<u16>| {
        let mut key = Vec::with_capacity(USUAL_KEY_BYTES);
        key.push(b'h');
        for number in [Some(ask.trip), Some(seat), leg.map(u32::from)].into_iter().flatten() {
            key.push(b':');
            put_digits(number, &mut key);
        }
        key
    };
    match ask.legs() {
        None => ask.seats().map(|seat| key(seat, None)).collect(),
        Some(legs) => {
            let keys = |seat| legs.clone().map(move |leg| key(seat, Some(leg)));
            ask.seats().flat_map(keys).collect()
        }
    }
}

/// Waits until a replica has everything.
async fn replica_follows(wire: &mut Wire) -> io::Result<()> {
    let end = Instant::now() + START_TIMEOUT;
    while wire.call(&WAIT).await? != "1" {
        if Instant::now() >= end {
            return Err(io::Error::other("the replica did not sync in time"));
        }
    }
    Ok(())
}
