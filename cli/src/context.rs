//! State shared by all commands.

use std::time::Duration;

use client_sdk::{Client, Options};
use serde::Serialize;

use crate::args::Global;
use crate::failure::Failure;
use crate::output::{Output, Show};

/// Connection and output settings.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    pub(crate) endpoints: Vec<String>,
    /// Whether the user chose `endpoints`, which then override a configuration file.
    pub(crate) endpoints_given: bool,
    pub(crate) output: Output,
    pub(crate) timeout: Duration,
}

impl From<Global> for Context {
    fn from(Global { mut endpoints, output, timeout }: Global) -> Self {
        let endpoints_given = !endpoints.is_empty();
        if !endpoints_given {
            endpoints.extend((7001..=7003).map(|port| format!("http://127.0.0.1:{port}")));
        }
        Self { endpoints, endpoints_given, output, timeout }
    }
}

impl Context {
    /// Connects with default options.
    pub(crate) async fn client(&self) -> Result<Client, Failure> {
        self.client_with(Options::default()).await
    }

    /// Connects with `options`, overriding the deadline with `--timeout`.
    pub(crate) async fn client_with(&self, options: Options) -> Result<Client, Failure> {
        let client = Client::connect(&self.endpoints, options.deadline(self.timeout)).await;
        client.map_err(|error| {
            let tried = format!("tried {}", self.endpoints.join(", "));
            Failure::from(error).hint(format!("{tried}; is a cluster running? see --endpoints"))
        })
    }

    /// Writes a result to standard output.
    pub(crate) fn print<T: Show + Serialize>(&self, result: &T) -> Result<(), Failure> {
        self.output.print(result)
    }
}
