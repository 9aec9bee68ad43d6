//! Former names of exported items.

#![allow(deprecated)]

use std::io;

use crate::comparison::{Target, Trial};
use crate::load_driver::LoadDriver;
use crate::results::{Results, Row};
use crate::system::System;
use crate::workload::{RequestGenerator, Workload};

/// Former name of [`crate::comparison`].
#[deprecated(note = "use `comparison`")]
pub mod contest {
    pub use crate::comparison::*;

    /// Former name of [`crate::comparison::Target`].
    #[deprecated(note = "use `comparison::Target`")]
    pub type Contestant = crate::comparison::Target;

    /// Former name of [`crate::comparison::Trial`].
    #[deprecated(note = "use `comparison::Trial`")]
    pub type Turn = crate::comparison::Trial;
}

/// Former name of [`crate::load_driver`].
#[deprecated(note = "use `load_driver`")]
pub mod course {
    pub use crate::load_driver::*;

    /// Former name of [`crate::load_driver::LoadDriver`].
    #[deprecated(note = "use `load_driver::LoadDriver`")]
    pub type Course = crate::load_driver::LoadDriver;
}

/// Former name of [`crate::sampler`].
#[deprecated(note = "use `sampler`")]
pub mod watch {
    pub use crate::sampler::*;

    /// Former name of [`crate::sampler::Sampler`].
    #[deprecated(note = "use `sampler::Sampler`")]
    pub type Watch = crate::sampler::Sampler;
}

/// Former name of [`crate::workload`].
#[deprecated(note = "use `workload`")]
pub mod work {
    pub use crate::workload::*;

    /// Former name of [`crate::workload::SeatRequest`].
    #[deprecated(note = "use `workload::SeatRequest`")]
    pub type Ask = crate::workload::SeatRequest;

    /// Former name of [`crate::workload::RequestGenerator`].
    #[deprecated(note = "use `workload::RequestGenerator`")]
    pub type Asks = crate::workload::RequestGenerator;
}

/// Former name of [`crate::pace::Ticker`].
#[deprecated(note = "use `pace::Ticker`")]
pub type Metronome = crate::pace::Ticker;

/// Former name of [`crate::cost::CpuTicks`].
#[deprecated(note = "use `cost::CpuTicks`")]
pub type Processors = crate::cost::CpuTicks;

/// Former name of [`crate::systems::postgres::SqlStrategy`] (deprecated).
// Re-exported because variants cannot be imported through a type alias.
pub use crate::systems::postgres::SqlStrategy as Way;

/// Former name of [`crate::systems::redis::RedisStrategy`] (deprecated).
// Re-exported because variants cannot be imported through a type alias.
pub use crate::systems::redis::RedisStrategy as Asking;

impl Target {
    /// Former name of [`Target::run_trial`].
    #[deprecated(note = "use `run_trial`")]
    pub async fn turn(&mut self, lanes: u32, driver: LoadDriver) -> io::Result<Trial> {
        self.run_trial(lanes, driver).await
    }
}

impl LoadDriver {
    /// Former name of [`LoadDriver::generators`].
    #[deprecated(note = "use `generators`")]
    pub fn asks(&self, count: u32) -> Vec<RequestGenerator> {
        self.generators(count)
    }
}

impl Results {
    /// Former name of [`Results::record`].
    #[deprecated(note = "use `record`")]
    pub fn note(&mut self, row: Row) {
        self.record(row);
    }
}

impl System {
    /// Former name of [`System::unsupported_reason`].
    #[deprecated(note = "use `unsupported_reason`")]
    pub fn complaint(&self, workload: &Workload) -> Option<&'static str> {
        self.unsupported_reason(workload)
    }
}
