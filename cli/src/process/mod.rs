//! Sets up the process of a server: its configuration, memory, limits and telemetry.

mod allocator;
pub(crate) mod cpu_idle;
pub(crate) mod huge_pages;
pub(crate) mod memory;
pub(crate) mod memory_release;
pub(crate) mod node_config;
pub(crate) mod open_files;
pub(crate) mod scheduling;
pub(crate) mod telemetry;
