//! `seatgrid completions SHELL`.

use clap::CommandFactory as _;
use clap_complete::Shell;
use serde_json::json;

use crate::args::Cli;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{Output, line};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Shell to generate completions for.
    shell: Shell,
}

pub(crate) fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "seatgrid", &mut script);
    let script = String::from_utf8_lossy(&script);
    match context.output {
        Output::Table => line(script.trim_end()),
        Output::Json => line(&json!({ "script": script }).to_string()),
    }
}
