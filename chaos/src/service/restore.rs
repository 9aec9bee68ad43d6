//! Restores the cluster from an older backup while the service keeps running.
//!
//! It uses the commands that an operator would: `backup create`, `backup restore`, `booking load`
//! and `cluster reopen`. The lost bookings come from the service's own records.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Output;

use anyhow::{Context as _, Result};
use client_sdk::pb::Code;
use tokio::process::Command;

use super::countdown::Countdown;
use super::inventory::Inventory;
use super::outcome::Outcome;
use super::player::{Missed, Player};
use super::program::{succeeded, summary};
use super::shell;
use super::step::{Action, Call};
use super::traffic::Waves;
use crate::shop::wait::{TIMEOUT, until};

/// The exit code of `booking load` if a booking has a conflict.
const CONFLICTS: i32 = 4;

impl Inventory {
    /// Runs `seatgrid` with the words of `line` and then `paths`, which may contain spaces.
    async fn seatgrid(&self, line: &str, paths: &[&OsStr]) -> Result<Output> {
        let program = &self.command_line.program;
        let mut command = Command::new(program);
        command.args(line.split(' ')).args(paths).args(["--timeout", "60s"]);
        command.env("SEATGRID_ENDPOINTS", self.cluster.endpoints().join(","));
        let output = shell::output(command, TIMEOUT).await;
        output.with_context(|| format!("`{} {line}` failed", program.display()))
    }

    async fn operate(&self, line: &str, paths: &[&OsStr]) -> Result<()> {
        succeeded(&format!("seatgrid {line}"), &self.seatgrid(line, paths).await?)
    }

    fn backup(&self) -> PathBuf {
        self.command_line.dir.join("backup")
    }

    pub(super) async fn back_up(&self) -> Result<()> {
        self.operate("backup create --max-rate 0", &[self.backup().as_os_str()]).await
    }

    /// Kills all nodes, and starts them again with only the data of the backup.
    pub(super) async fn restore(&self) -> Result<()> {
        self.refusals().await?;
        self.cluster.kill().await;
        let backup = self.backup();
        for id in self.cluster.own() {
            let mut process = self.cluster.process(id).await;
            std::fs::remove_dir_all(process.data_dir())?;
            let paths = [
                backup.as_os_str(),
                OsStr::new("--config"),
                process.config().as_os_str(),
                OsStr::new("--data-dir"),
                process.data_dir().as_os_str(),
            ];
            self.operate(&format!("backup restore --id {id}"), &paths).await?;
            process.start()?;
        }
        self.wait_until_led().await?;
        until(async || self.read_feed_again().await).await
    }
}

impl Player<'_> {
    /// Makes a purchase on the closed cluster, which has a lost seat free. Once its hold has been
    /// refused, loads the service's bookings and reopens the cluster.
    pub(super) async fn send_while_closed(&self, action: Action, waves: &Waves) -> Result<Missed> {
        let recovery = async {
            let is_refused = self.wait_for_closed_refusal().await?;
            self.load_bookings().await?;
            self.rig.inventory.operate("cluster reopen", &[]).await?;
            self.note("fault", "the cluster is reopened");
            anyhow::Ok(is_refused)
        };
        let (_, is_refused) = tokio::try_join!(self.send(action, waves), recovery)?;
        self.wait_until_finished().await?;
        let why = "no hold of the service was refused with CLUSTER_CLOSED";
        Ok((!is_refused).then(|| why.to_owned()))
    }

    async fn wait_for_closed_refusal(&self) -> Result<bool> {
        let refusal = (Call::Hold, Outcome::Refused(Code::ClusterClosed));
        let mut countdown = Countdown::new(self.rig.config.settle);
        loop {
            let is_refused = self.rig.inventory.refusals().await?.contains(&refusal);
            if is_refused || countdown.is_over() {
                return Ok(is_refused);
            }
            countdown.pause().await;
        }
    }

    async fn load_bookings(&self) -> Result<()> {
        let inventory = self.rig.inventory;
        let line = self.rig.config.bookings_command()?;
        let env = [("TRIP", self.operator.trip.as_str())];
        let listed = self.rig.program.run("bookings", line, &env).await?;
        succeeded("bookings", &listed)?;
        let file = inventory.command_line.dir.join("bookings.jsonl");
        std::fs::write(&file, listed.stdout)?;

        let loaded = inventory.seatgrid("booking load", &[file.as_os_str()]).await?;
        self.note("fault", &format!("`seatgrid booking load` ended {}", summary(&loaded)));
        // The comparison of the orders reports what a conflict has left out.
        if loaded.status.code() == Some(CONFLICTS) {
            return Ok(());
        }
        succeeded("seatgrid booking load", &loaded)
    }
}
