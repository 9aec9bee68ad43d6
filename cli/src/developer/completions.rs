//! `seatgrid completions SHELL`.

use clap_complete::Shell;
use serde_json::json;

use crate::base::failure::Failure;
use crate::base::output::{Output, line};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Shell to generate completions for.
    shell: Shell,
}

pub(crate) fn run(context: &Context, args: Args, mut cli: clap::Command) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut cli, "seatgrid", &mut script);
    let script = String::from_utf8_lossy(&script);
    match context.output {
        Output::Table => line(script.trim_end()),
        Output::Json => line(&json!({ "script": script }).to_string()),
    }
}
