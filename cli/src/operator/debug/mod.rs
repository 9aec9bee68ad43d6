//! `seatgrid debug bundle`: one archive for a bug report, without secrets or personal data.
//!
//! Nothing is copied whole. Each source has an allow-list, so a new field stays out until it is
//! listed.

mod cluster;
mod files;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use crate::base::failure::Failure;
use crate::context::Context;
use crate::health::finding::Limits;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum DebugCommand {
    /// Collect health, status, metrics, settings and logs into a ZIP file for a bug report.
    ///
    /// The file has the cluster id and the nodes' addresses, but no credentials, trips or personal
    /// data. Nodes that do not respond are listed as missing.
    Bundle(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file to create. Default: seatgrid-debug-TIME.zip.
    file: Option<PathBuf>,
    /// Add the numeric settings of this node configuration.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Add the known messages of this node or edge log. Can be repeated.
    #[arg(long, value_name = "FILE")]
    log: Vec<PathBuf>,
    #[command(flatten)]
    limits: Limits,
}

#[derive(Default)]
struct Bundle {
    /// Contents by file name.
    files: BTreeMap<String, String>,
    /// What could not be collected.
    missing: Vec<String>,
}

pub(crate) async fn run(context: &Context, command: DebugCommand) -> Result<(), Failure> {
    let DebugCommand::Bundle(Args { file, config, log, limits }) = command;
    let mut bundle = Bundle::default();
    let now = jiff::Timestamp::now();
    let unreadable = |path: &Path, error: io::Error| {
        Failure::usage(format!("cannot read {}: {error}", path.display()))
    };
    if let Some(path) = &config {
        bundle.add("settings.json", &files::settings(path).map_err(|e| unreadable(path, e))?);
    }
    for (number, path) in (1..).zip(&log) {
        let text = files::log(path).map_err(|error| unreadable(path, error))?;
        bundle.files.insert(format!("logs/{number}.log"), text);
    }
    if let Err(failure) = cluster::collect(context, limits, &mut bundle).await {
        if !failure.reports_outage() {
            return Err(failure);
        }
        bundle.missing.push("the cluster: no node responds; check --endpoints and --tls-ca".into());
    }
    let manifest = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "os": std::env::consts::OS,
        "architecture": std::env::consts::ARCH,
        "created_at": now.to_string(),
        "missing": bundle.missing,
    });
    bundle.add("manifest.json", &manifest);

    let default = || now.strftime("seatgrid-debug-%Y%m%dT%H%M%SZ.zip").to_string().into();
    let path: PathBuf = file.unwrap_or_else(default);
    let file = path.display().to_string();
    bundle.save(&path).map_err(|error| Failure::new(format!("cannot create {file}: {error}")))?;
    bundle.missing.iter().for_each(|what| context.output.status(&format!("missing: {what}")));
    let names = Vec::from_iter(bundle.files.keys());
    let result = json!({ "file": file, "files": names, "missing": bundle.missing });
    context.output.done(&format!("wrote {file}"), &result)
}

impl Bundle {
    fn add(&mut self, name: &str, value: &Value) {
        self.files.insert(name.to_owned(), format!("{value:#}\n"));
    }

    /// Never replaces a file, and leaves none after an error.
    fn save(&self, path: &Path) -> io::Result<()> {
        let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
        self.write(file).inspect_err(|_| drop(fs::remove_file(path)))
    }

    fn write(&self, file: File) -> io::Result<()> {
        let mut zip = ZipWriter::new(file);
        for (name, text) in &self.files {
            zip.start_file(name, SimpleFileOptions::default())?;
            zip.write_all(text.as_bytes())?;
        }
        zip.finish()?.sync_all()
    }
}
