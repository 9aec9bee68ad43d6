//! Starts the processes of a three-node cluster.

use std::num::NonZeroU16;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::{fs, io};

use super::HTTP_PORT;
use crate::systems::ports::Ports;
use crate::systems::server::Server;

/// A cluster's settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Launch {
    pub(crate) shards: u32,
    pub(crate) reserve_mib: u32,
    pub(crate) passivate_after_s: u32,
    pub(crate) has_edge: bool,
    /// Worker threads per node. If unset or with the edge, `seatgrid dev` divides the cores.
    pub(crate) workers: Option<NonZeroU16>,
}

impl Launch {
    pub(super) fn spawn(
        self,
        program: &Path,
        folder: &Path,
        ports: Ports,
    ) -> io::Result<Vec<Server>> {
        let Some(workers) = self.workers.filter(|_| !self.has_edge) else {
            return Ok(vec![Server::start(&mut self.dev_command(program, &ports), folder, ports)?]);
        };
        fs::write(folder.join("cluster.toml"), self.config(&ports))?;
        let ports = Arc::new(ports);
        let start = |id| {
            let folder = folder.join(id);
            fs::create_dir(&folder)?;
            let mut command = Command::new(program);
            command.args(["node", "--config", "../cluster.toml", "--data-dir", "data", "--id", id]);
            command.args(["--workers", &workers.to_string()]);
            command.args(["--reserve-mib", &self.reserve_mib.to_string()]);
            Server::start(&mut command, &folder, Arc::clone(&ports))
        };
        ["1", "2", "3"].into_iter().map(start).collect()
    }

    fn dev_command(self, program: &Path, ports: &Ports) -> Command {
        let Self { shards, reserve_mib, passivate_after_s, has_edge, .. } = self;
        let (first, http) = (ports.address(0).port(), ports.address(HTTP_PORT));
        let mut command = Command::new(program);
        command.args(["dev", "--no-samples", "--no-restart", "--dir", "data", "--port"]);
        command.arg(first.to_string()).args(["--shards", &shards.to_string()]);
        if has_edge {
            command.args(["--http-port", &http.port().to_string()]);
            command.env_remove("SEATGRID_DEV_NO_EDGE");
            command.env("SEATGRID_EDGE__RATE_LIMITS__ENABLED", "false");
        } else {
            // Not the flag: the program may be an older release that lacks it.
            command.env("SEATGRID_DEV_NO_EDGE", "true");
        }
        command.args(["--reserve-mib", &reserve_mib.to_string()]);
        command.args(["--passivate-after-s", &passivate_after_s.to_string()]);
        command
    }

    fn config(self, ports: &Ports) -> String {
        let Self { shards, passivate_after_s, .. } = self;
        let nodes = [0, 1, 2].map(|node| {
            let [client, peer, admin] = [0, 100, 200].map(|offset| ports.address(offset + node));
            format!(
                "{{ id = {}, client = '{client}', peer = '{peer}', admin = '{admin}' }}",
                node + 1
            )
        });
        format!(
            "[cluster]\nid = 'bench'\nshards = {shards}\nnodes = [{}]\n\
             [trips]\npassivate_after_s = {passivate_after_s}\n",
            nodes.join(", ")
        )
    }
}
