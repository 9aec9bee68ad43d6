//! What every command needs: values, output, errors and the connection options.

pub(crate) mod cluster_time;
pub(crate) mod connection;
pub(crate) mod escape;
pub(crate) mod exchange_links;
pub(crate) mod failure;
pub(crate) mod features;
pub(crate) mod history;
pub(crate) mod ledger;
pub(crate) mod line_file;
pub(crate) mod node_problem;
pub(crate) mod output;
pub(crate) mod places;
pub(crate) mod ride;
pub(crate) mod value;
