//! `seatgrid man DIR`.

use std::fs;
use std::path::PathBuf;

use serde_json::json;

use crate::base::failure::Failure;
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Directory for the pages, such as ~/.local/share/man/man1. It is created if necessary.
    dir: PathBuf,
}

pub(crate) fn run(context: &Context, args: Args, cli: clap::Command) -> Result<(), Failure> {
    let dir = args.dir.display().to_string();
    fs::create_dir_all(&args.dir)
        .and_then(|()| clap_mangen::generate_to(cli, &args.dir))
        .map_err(|error| Failure::new(format!("cannot write man pages to {dir}: {error}")))?;
    context.output.done(&format!("wrote man pages to {dir}"), &json!({ "dir": dir }))
}
