//! The service under test, as its commands present it.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::process::Output;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use node::ports::Ports;
use parking_lot::Mutex;
use tokio::process::{Child, Command};
use tokio::sync::MutexGuard;
use tokio::time::{Instant, sleep};

use super::config::Config;
use super::money::{Payment, parse_payments};
use super::orders::{ByTrip, Order, parse_orders};
use super::shell::{self, Group, MAX_OUTPUT_MIB};
use super::text::tail;
use crate::shop::wait::POLL;

/// Time for killed processes to close their files and sockets.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The service is killed when this is dropped.
pub(super) struct Program<'a> {
    config: &'a Config,
    endpoints: String,
    data: PathBuf,
    log: PathBuf,
    running: Mutex<Option<Running>>,
    port: Ports,
    /// The last list of orders. It is locked while the command runs.
    listing: tokio::sync::Mutex<Option<Listing>>,
}

pub(super) struct Listing {
    began: Instant,
    orders: Arc<ByTrip<Order>>,
}

struct Running {
    group: Group,
    child: Child,
    /// Copies the output to the log, and ends when the last process has closed it.
    logger: JoinHandle<io::Result<u64>>,
}

impl<'a> Program<'a> {
    pub(super) fn new(config: &'a Config, endpoints: &[String], dir: &Path) -> Result<Self> {
        let data = std::path::absolute(dir.join("service"))?;
        let log = dir.join("service.log");
        std::fs::create_dir(&data)?;
        let endpoints = endpoints.join(",");
        let port = Ports::claim(1)?;
        Ok(Self {
            config,
            endpoints,
            data,
            log,
            running: Default::default(),
            port,
            listing: Default::default(),
        })
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command.arg("-c").arg(line).current_dir(&self.config.directory);
        command.env("SEATGRID_ENDPOINTS", &self.endpoints).env("SERVICE_DIR", &self.data);
        command.env("SERVICE_PORT", self.port.all().start.to_string());
        command
    }

    /// Runs the command that the file names `key`. Its exit status is left to the caller.
    pub(super) async fn run(&self, key: &str, line: &str, env: &[(&str, &str)]) -> Result<Output> {
        let mut command = self.command(line);
        command.envs(env.iter().copied());
        let output = shell::output(command, self.config.timeout).await;
        output.with_context(|| format!("the command `{key}` failed"))
    }

    /// Starts the service and waits until it is ready.
    pub(super) async fn start(&self) -> Result<()> {
        let mut log = File::options().create(true).append(true).open(&self.log)?;
        let (mut reader, writer) = io::pipe()?;
        let mut command = self.command(&self.config.start);
        command.stdout(writer.try_clone()?).stderr(writer);
        let (group, child) = Group::spawn(command).context("cannot run the command `start`")?;
        let logger = std::thread::spawn(move || {
            let kept = io::copy(&mut reader.by_ref().take(MAX_OUTPUT_MIB << 20), &mut log);
            io::copy(&mut reader, &mut io::sink()).and(kept)
        });
        *self.running.lock() = Some(Running { group, child, logger });

        let (key, line) = match &self.config.ready {
            Some(line) => ("ready", line),
            None => ("orders", &self.config.orders),
        };
        let deadline = Instant::now() + self.config.timeout;
        loop {
            let result = succeeded(key, &self.run(key, line, &[]).await?);
            self.check_exit().await?;
            if result.is_ok() || Instant::now() >= deadline {
                return result.context("the service was not ready within timeout_ms");
            }
            sleep(POLL).await;
        }
    }

    /// Sends SIGKILL to all its processes, and waits until they are gone.
    pub(super) async fn kill(&self) -> Result<()> {
        let Some(Running { group, mut child, logger }) = self.running.lock().take() else {
            return Ok(());
        };
        drop(group);
        let deadline = Instant::now() + EXIT_TIMEOUT;
        while !logger.is_finished() || child.try_wait()?.is_none() {
            ensure!(
                Instant::now() < deadline,
                "a process of the command `start` has left its process group and survived SIGKILL; \
                 run the service in the foreground"
            );
            sleep(POLL / 10).await;
        }
        Ok(())
    }

    /// Fails if the service has exited by itself.
    pub(super) async fn check_exit(&self) -> Result<()> {
        let status = self.running.lock().as_mut().map(|it| it.child.try_wait()).transpose()?;
        let Some(status) = status.flatten() else { return Ok(()) };
        self.kill().await?;
        let said = tail(&std::fs::read(&self.log)?);
        bail!("the command `start` must keep running, but it ended ({status}): {said}")
    }

    /// The orders as of now. Callers that wait at the same time share one run of the command.
    pub(super) async fn orders(&self) -> Result<Arc<ByTrip<Order>>> {
        let asked = Instant::now();
        let mut last = self.listing.lock().await;
        if let Some(listing) = last.as_ref().filter(|listing| listing.began > asked) {
            return Ok(Arc::clone(&listing.orders));
        }
        let began = Instant::now();
        let orders = self.list("orders", &self.config.orders, parse_orders).await?;
        let orders = Arc::new(ByTrip::new(orders, |order| &order.trip));
        *last = Some(Listing { began, orders: Arc::clone(&orders) });
        Ok(orders)
    }

    /// Keeps `orders` from running until the result is dropped.
    pub(super) async fn suspend_listings(&self) -> MutexGuard<'_, Option<Listing>> {
        self.listing.lock().await
    }

    /// Absent if the file has no such command.
    pub(super) async fn payments(&self) -> Result<Option<ByTrip<Payment>>> {
        let Some(line) = &self.config.payments else { return Ok(None) };
        let payments = self.list("payments", line, parse_payments).await?;
        Ok(Some(ByTrip::new(payments, |payment| &payment.trip)))
    }

    async fn list<T>(
        &self,
        key: &str,
        line: &str,
        parse: fn(&[u8]) -> Result<T, String>,
    ) -> Result<T> {
        let output = self.run(key, line, &[]).await?;
        succeeded(key, &output)?;
        parse(&output.stdout).map_err(|why| anyhow!("bad output of `{key}`: {why}"))
    }
}

/// The exit status and the last lines of output.
pub(super) fn summary(output: &Output) -> String {
    let said = [&output.stdout[..], b"\n", &output.stderr].concat();
    format!("({}): {}", output.status, tail(&said))
}

pub(super) fn succeeded(key: &str, output: &Output) -> Result<()> {
    ensure!(output.status.success(), "the command `{key}` failed {}", summary(output));
    Ok(())
}
