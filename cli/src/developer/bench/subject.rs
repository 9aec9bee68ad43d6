//! What `seatgrid bench` can measure.

use std::num::NonZeroU16;
use std::path::Path;

use benches::comparison::{Load, Setup, Target};
use benches::system::{Caller, POLLING, System};
use benches::systems::Missing;
use benches::systems::bare_quorum::BareQuorum;
use benches::systems::redis::RedisQuorum;
use benches::workload::Workload;

/// A system with its settings.
#[derive(Clone, Copy, Debug)]
pub(super) struct Subject {
    pub(super) kind: Kind,
    pub(super) setup: Setup,
}

/// [`System`] is exhaustive and released, so it cannot cover them all.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    System(System),
    RedisQuorum { connections: NonZeroU16 },
    BareQuorum,
}

impl Subject {
    pub(super) fn system(self) -> Option<System> {
        match self.kind {
            Kind::System(system) => Some(system),
            Kind::RedisQuorum { .. } | Kind::BareQuorum => None,
        }
    }

    pub(super) fn is_seatgrid(self) -> bool {
        matches!(self.system(), Some(System::Seatgrid { .. }))
    }

    pub(super) fn polls(self) -> bool {
        !self.setup.poll_for.is_zero()
    }

    pub(super) fn name(self) -> String {
        match self.kind {
            Kind::System(system) => system.name(),
            Kind::RedisQuorum { .. } => RedisQuorum::NAME.to_owned(),
            Kind::BareQuorum => BareQuorum::NAME.to_owned(),
        }
    }

    /// Appends the added round trip, if any, to a name.
    pub(super) fn with_round_trip(self, name: &str) -> String {
        match self.setup.round_trip.as_micros() {
            0 => name.to_owned(),
            micros => format!("{name}, {} ms round trip", micros as f64 / 1e3),
        }
    }

    pub(super) fn caller(self, load: Load) -> &'static str {
        match self.kind {
            _ if self.polls() => POLLING,
            Kind::System(system) => system.caller(load),
            Kind::RedisQuorum { .. } => "pipeline",
            Kind::BareQuorum => System::Null.caller(load),
        }
    }

    /// Whether it is measured at `load`.
    pub(super) fn takes(self, load: Load) -> bool {
        match self.kind {
            Kind::System(system) => system.takes(load),
            Kind::RedisQuorum { .. } => true,
            Kind::BareQuorum => load.lanes == 1,
        }
    }

    /// The reason why it cannot run `workload`, if any.
    pub(super) fn unsupported_reason(self, workload: &Workload) -> Option<&'static str> {
        let system = self.system()?;
        let is_delayed = !self.setup.round_trip.is_zero();
        match system {
            System::Seatgrid { caller: Caller::Http, .. } if is_delayed => {
                Some("does not support --round-trip")
            }
            System::Redis { replica: false, .. }
            | System::Postgres { .. }
            | System::Null
            | System::NullCall
                if is_delayed =>
            {
                Some("has no replica that --round-trip could delay")
            }
            _ => system.unsupported_reason(workload),
        }
    }

    pub(super) async fn start(self, program: &Path) -> Result<Target, Missing> {
        match self.kind {
            Kind::System(system) => Target::start_with(system, program, self.setup).await,
            Kind::RedisQuorum { connections } => {
                Target::start_redis_quorum_with(connections, self.setup).await
            }
            Kind::BareQuorum => Target::start_bare_quorum(program, self.setup).await,
        }
    }

    /// Describes the running system, one setting per line.
    pub(super) fn configuration(self, target: &Target) -> Vec<String> {
        let mut lines = Vec::from_iter(target.version().map(str::to_owned));
        match self.kind {
            Kind::System(system) => lines.extend(system.configuration()),
            Kind::RedisQuorum { connections } => {
                lines.extend(RedisQuorum::configuration(connections));
            }
            Kind::BareQuorum => lines.push(BareQuorum::CONFIGURATION.to_owned()),
        }
        if let (Some(System::Seatgrid { caller, .. }), Some(workers)) =
            (self.system(), self.setup.workers)
            && caller != Caller::Http
        {
            lines.push(format!("seatgrid node --workers {workers} in place of seatgrid dev"));
        }
        if self.polls() {
            let micros = self.setup.poll_for.as_micros();
            lines.push(format!("clients.poll_us = {micros}, and the same in the SDK"));
        }
        lines
    }
}
