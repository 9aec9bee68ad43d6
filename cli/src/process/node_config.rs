//! Reads a cluster's configuration file, and reports its errors and those of a node's start.

use std::path::Path;

use node::{Config, ConfigError, StartError};

use crate::base::failure::{Exit, Failure};

pub(crate) const DEFAULT_CONFIG: &str = "cluster.toml";

pub(crate) fn read_config(path: &Path) -> Result<Config, Failure> {
    Config::read(path).map_err(config_failure)
}

pub(crate) fn read_options(path: &Path) -> Result<node::StartOptions, Failure> {
    node::StartOptions::read(path).map_err(config_failure)
}

pub(crate) fn start_failure(error: StartError) -> Failure {
    // A supervisor does not restart a node after a usage error, and here a restart cannot help.
    let needs_new_settings = matches!(error, StartError::Unauthenticated(_));
    let exit = if needs_new_settings { Exit::Usage } else { Exit::Failed };
    let failure = Failure::with_exit(exit, error.to_string());
    match error.hint() {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}

pub(crate) fn config_failure(error: ConfigError) -> Failure {
    Failure::with_exit(Exit::Usage, error.to_string())
        .hint("cluster.toml in the repository documents every key")
}
