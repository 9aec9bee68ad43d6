//! Encodings of model types.

pub(crate) mod change;
pub(crate) mod command;
pub(crate) mod error;
pub(crate) mod fingerprint;
pub(crate) mod finished;
pub(crate) mod history;
pub(crate) mod layout;
mod legacy;
pub(crate) mod manage;
pub(crate) mod open;
pub(crate) mod options;
pub(crate) mod outcome;
pub(crate) mod record;
pub(crate) mod restore;
pub(crate) mod stored_outcome;
mod tags;
mod update;
pub(crate) mod wire;
