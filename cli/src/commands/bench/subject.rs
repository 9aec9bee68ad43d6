//! What `seatgrid bench` can measure.

use std::num::NonZeroU16;
use std::path::Path;

use benches::comparison::{Load, Target};
use benches::system::{Caller, System};
use benches::systems::Missing;
use benches::systems::redis::RedisQuorum;

/// A system with its settings. [`System`] is exhaustive and released, so it cannot cover them all.
#[derive(Clone, Copy, Debug)]
pub(super) enum Subject {
    System { system: System, workers: Option<NonZeroU16> },
    RedisQuorum { connections: NonZeroU16 },
}

impl Subject {
    pub(super) fn system(self) -> Option<System> {
        match self {
            Self::System { system, .. } => Some(system),
            Self::RedisQuorum { .. } => None,
        }
    }

    pub(super) fn is_seatgrid(self) -> bool {
        matches!(self.system(), Some(System::Seatgrid { .. }))
    }

    pub(super) fn name(self) -> String {
        self.system().map_or_else(|| RedisQuorum::NAME.to_owned(), |system| system.name())
    }

    pub(super) fn caller(self, load: Load) -> &'static str {
        self.system().map_or("pipeline", |system| system.caller(load))
    }

    pub(super) async fn start(self, program: &Path) -> Result<Target, Missing> {
        match self {
            Self::System { system, workers } => {
                Target::start_with_workers(system, program, workers).await
            }
            Self::RedisQuorum { connections } => Target::start_redis_quorum(connections).await,
        }
    }

    /// Describes the running system, one setting per line.
    pub(super) fn configuration(self, target: &Target) -> Vec<String> {
        let mut lines = Vec::from_iter(target.version().map(str::to_owned));
        match self {
            Self::System { system, workers } => {
                lines.extend(system.configuration());
                if let (System::Seatgrid { caller, .. }, Some(workers)) = (system, workers)
                    && caller != Caller::Http
                {
                    lines.push(format!(
                        "seatgrid node --workers {workers} in place of seatgrid dev"
                    ));
                }
            }
            Self::RedisQuorum { connections } => {
                lines.extend(RedisQuorum::configuration(connections))
            }
        }
        lines
    }
}
