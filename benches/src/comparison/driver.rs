//! Trials whose load comes from another program, such as a client in another language.
//!
//! `benches/README.md` describes the protocol.

use std::io;
use std::process::Stdio;
use std::str::FromStr;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{ChildStdout, Command};

use super::{Running, Target, Trial, unix_s};
use crate::cost::{self, Cost, CpuTicks};
use crate::load_driver::LoadDriver;

/// Time allowed for each step of a driver, beyond the trial itself.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum length of a line from a driver.
const MAX_LINE_BYTES: u64 = 64 << 10;

/// A program that generates the load of the `spread` workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Driver {
    name: String,
    program: String,
    arguments: Vec<String>,
}

impl Driver {
    /// The name under which its results are reported.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl FromStr for Driver {
    type Err = String;

    /// Parses `NAME=COMMAND`. The command is split at spaces.
    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("{text:?} is not NAME=COMMAND, such as Python=python3 driver.py");
        let (name, command) =
            text.split_once('=').filter(|it| !it.0.is_empty()).ok_or_else(wrong)?;
        let mut words = command.split_whitespace().map(str::to_owned);
        let program = words.next().ok_or_else(wrong)?;
        Ok(Self { name: name.to_owned(), program, arguments: words.collect() })
    }
}

/// A driver's result line.
#[derive(Deserialize)]
struct Report {
    held: u64,
    taken: u64,
    failed: u64,
    /// All replies, including the warm-up.
    total: u64,
    elapsed_ms: f64,
    p50_us: f64,
    p99_us: f64,
    p999_us: f64,
    client: String,
}

impl Target {
    /// Runs one closed-loop trial in which `driver` has `callers` concurrent callers. Returns the
    /// trial and the name of the driver's client library.
    ///
    /// # Errors
    /// When the system is neither Seatgrid nor Redis, or the driver fails.
    pub async fn run_driver_trial(
        &mut self,
        driver: &Driver,
        callers: u64,
        load: &LoadDriver,
    ) -> io::Result<(Trial, String)> {
        let empty_bytes = cost::of_trees(&self.processes()).resident_bytes;
        let task = self.prepare_task(callers, load).await?;
        let mut command = Command::new(&driver.program);
        command.args(&driver.arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
        let cannot_run = |why| io::Error::other(format!("cannot run {}: {why}", driver.program));
        let mut child = command.kill_on_drop(true).spawn().map_err(cannot_run)?;
        let mut input = child.stdin.take().expect("it is piped");
        let mut output = BufReader::new(child.stdout.take().expect("it is piped"));
        input.write_all(format!("{task}\n").as_bytes()).await?;
        if read_line(&mut output, STEP_TIMEOUT).await?.trim() != "ready" {
            return Err(io::Error::other("the driver's first line is not \"ready\""));
        }

        let servers = self.processes();
        let client = Vec::from_iter(child.id());
        let from_s = unix_s() + load.warmup.as_secs_f64();
        let usage = || (cost::of_trees(&servers), cost::of_trees(&client), CpuTicks::now());
        let before = usage();
        let line = read_line(&mut output, load.warmup + load.duration + STEP_TIMEOUT).await?;
        let after = usage();
        let invalid = |why| io::Error::other(format!("the driver's result is invalid: {why}"));
        let report: Report = serde_json::from_str(&line).map_err(invalid)?;
        drop(input);
        let status = tokio::time::timeout(STEP_TIMEOUT, child.wait()).await??;
        if !status.success() {
            return Err(io::Error::other(format!("the driver failed: {status}")));
        }

        let each = |before: Cost, after: Cost| {
            let spent = after.processor.saturating_sub(before.processor);
            spent.as_secs_f64() * 1e6 / report.total.max(1) as f64
        };
        let seconds = report.elapsed_ms.max(1.0) / 1e3;
        let trial = Trial {
            per_second: report.held.saturating_add(report.taken) as f64 / seconds,
            held: report.held,
            taken: report.taken,
            failed: report.failed,
            p50_us: report.p50_us,
            p99_us: report.p99_us,
            p999_us: report.p999_us,
            server_us: each(before.0, after.0),
            client_us: each(before.1, after.1),
            empty_bytes,
            opened_bytes: before.0.resident_bytes,
            server_bytes: after.0.resident_bytes,
            stolen: Some(after.2.since(before.2).stolen()),
            spans: vec![(from_s, from_s + seconds)],
            ..Trial::default()
        };
        Ok((trial, report.client))
    }

    /// Loads a fresh inventory and describes the trial to the driver.
    async fn prepare_task(&mut self, callers: u64, load: &LoadDriver) -> io::Result<Value> {
        let workload = &load.workload;
        let (target, endpoints, trip_prefix, script_sha) = match &mut self.running {
            Running::Seatgrid(seatgrid, _) => {
                seatgrid.fill(workload).await?;
                ("seatgrid", seatgrid.endpoints().to_vec(), seatgrid.trip_prefix(), None)
            }
            Running::Redis(redis, ..) => {
                redis.empty().await?;
                ("redis", vec![redis.url()], String::new(), Some(redis.hold_script()))
            }
            _ => return Err(io::Error::other("drivers support only Seatgrid and Redis")),
        };
        Ok(json!({
            "target": target,
            "endpoints": endpoints,
            "callers": callers,
            "warmup_ms": load.warmup.as_millis() as u64,
            "duration_ms": load.duration.as_millis() as u64,
            "trip_prefix": trip_prefix,
            "trips": workload.trips,
            "seats": workload.seats,
            "ttl_ms": u64::from(workload.ttl_s) * 1_000,
            "script_sha": script_sha,
        }))
    }
}

async fn read_line(output: &mut BufReader<ChildStdout>, timeout: Duration) -> io::Result<String> {
    let mut output = output.take(MAX_LINE_BYTES);
    let mut line = String::new();
    let read = tokio::time::timeout(timeout, output.read_line(&mut line)).await;
    match read.map_err(|_| io::Error::other("the driver did not respond in time"))?? {
        0 => Err(io::Error::other("the driver exited without a result")),
        _ => Ok(line),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_driver_needs_a_name_and_a_program() {
        let driver: Driver = "Node.js=node --x=1  a.mjs".parse().expect("it has both");
        assert_eq!((driver.name(), driver.program.as_str()), ("Node.js", "node"));
        assert_eq!(driver.arguments, ["--x=1", "a.mjs"]);
        for text in ["", "node a.mjs", "=node", "Node= "] {
            assert!(text.parse::<Driver>().is_err(), "{text}");
        }
    }
}
