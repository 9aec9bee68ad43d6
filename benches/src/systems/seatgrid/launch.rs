//! Starts the processes of a three-node cluster.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::{fs, io};

use super::HTTP_PORT;
use crate::comparison::Setup;
use crate::systems::delay::Link;
use crate::systems::ports::Ports;
use crate::systems::server::Server;

/// A cluster's settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Launch {
    pub(crate) shards: u32,
    pub(crate) reserve_mib: u32,
    pub(crate) passivate_after_s: u32,
    pub(crate) has_edge: bool,
    /// Does not apply with the edge.
    pub(crate) setup: Setup,
}

impl Launch {
    pub(super) fn spawn(
        self,
        program: &Path,
        folder: &Path,
        ports: &Arc<Ports>,
    ) -> io::Result<(Vec<Server>, Vec<Link>)> {
        if self.has_edge || self.setup == Setup::default() {
            let dev =
                Server::start(&mut self.dev_command(program, ports), folder, Arc::clone(ports))?;
            return Ok((vec![dev], Vec::new()));
        }
        // As `seatgrid dev` does.
        let share = (std::thread::available_parallelism()?.get() / 3).max(1);
        let workers = self.setup.workers.map_or(share, |workers| workers.get().into());
        let links = (100..103).map(|peer| Link::to(ports.address(peer), self.setup.round_trip));
        let links = links.collect::<io::Result<Vec<_>>>()?;
        fs::write(folder.join("cluster.toml"), self.config(ports, &links))?;
        let start = |id| {
            let folder = folder.join(id);
            fs::create_dir_all(&folder)?;
            let mut command = Command::new(program);
            command.args(["node", "--config", "../cluster.toml", "--data-dir", "data", "--id", id]);
            command.args(["--workers", &workers.to_string()]);
            command.args(["--reserve-mib", &self.reserve_mib.to_string()]);
            Server::start(&mut command, &folder, Arc::clone(ports))
        };
        Ok((["1", "2", "3"].into_iter().map(start).collect::<io::Result<_>>()?, links))
    }

    fn dev_command(self, program: &Path, ports: &Ports) -> Command {
        let Self { shards, reserve_mib, passivate_after_s, has_edge, .. } = self;
        let first = ports.address(0).port();
        let http = ports.address(HTTP_PORT);
        let mut command = Command::new(program);
        command.args(["dev", "--no-samples", "--no-restart", "--dir", "data", "--port"]);
        command.arg(first.to_string()).args(["--shards", &shards.to_string()]);
        if has_edge {
            command.args(["--http-port", &http.port().to_string()]);
            command.env_remove("SEATGRID_DEV_NO_EDGE");
            command.env("SEATGRID_EDGE__RATE_LIMITS__ENABLED", "false");
        } else {
            command.env("SEATGRID_DEV_NO_EDGE", "true");
        }
        command.args(["--reserve-mib", &reserve_mib.to_string()]);
        command.args(["--passivate-after-s", &passivate_after_s.to_string()]);
        command
    }

    fn config(self, ports: &Ports, links: &[Link]) -> String {
        let Self { shards, passivate_after_s, .. } = self;
        let nodes = [0, 1, 2].map(|node| {
            let [client, peer, admin] = [0, 100, 200].map(|offset| ports.address(offset + node));
            let id = node + 1;
            let via = links[usize::from(node)].address();
            format!(
                "{{ id = {id}, client = '{client}', peer = '{peer}', peer_via = '{via}', \
                 admin = '{admin}' }}"
            )
        });
        let polling = format!("[clients]\npoll_us = {}\n", self.setup.poll_for.as_micros());
        format!(
            "[cluster]\nid = 'bench'\nshards = {shards}\nnodes = [{}]\n\
             [trips]\npassivate_after_s = {passivate_after_s}\n{polling}",
            nodes.join(", ")
        )
    }
}
