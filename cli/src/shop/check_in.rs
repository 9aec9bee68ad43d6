//! `seatgrid check-in`: judges scanned tickets, offline or through the edge.

use std::path::{Path, PathBuf};

use edge::check_in::{Credential, Offline, Online, Verdict};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, Stdin};

use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::Show;
use crate::context::Context;

const MAX_FILE_BYTES: u64 = 1 << 20;
/// Far more than a QR code holds.
const MAX_LINE_BYTES: u64 = 64 << 10;
const API_KEY_VARIABLE: &str = "SEATGRID_API_KEY";
const PASSWORD_VARIABLE: &str = "SEATGRID_PASSWORD";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The text of each QR code. Without any, codes are read from standard input, one per line.
    #[arg(value_name = "CODE")]
    codes: Vec<String>,
    /// Check offline, against a copy of the shop's /.well-known/ticket-keys.json. Refunds and
    /// check-ins elsewhere are not noticed.
    #[arg(long, value_name = "FILE", conflicts_with = "email")]
    keys: Option<PathBuf>,
    /// Check online at this shop, with the key in SEATGRID_API_KEY or with --email.
    #[arg(long, env = "SEATGRID_URL", required_unless_present = "keys")]
    url: Option<String>,
    /// Sign in as this member of staff, with the password in SEATGRID_PASSWORD.
    #[arg(long)]
    email: Option<String>,
    /// The organisation's id, for a member of several.
    #[arg(long, requires = "email", value_name = "ID")]
    org: Option<String>,
    /// Refuse tickets for other trips.
    #[arg(long, value_name = "ID")]
    trip: Option<String>,
}

enum Checker {
    Offline(Offline),
    Online(Online),
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let mut checker = match &args.keys {
        Some(file) => Checker::Offline(Offline::new(&read(file)?)?),
        None => Checker::Online(online(context, &args)?),
    };
    let mut stdin = args.codes.is_empty().then(|| BufReader::new(tokio::io::stdin()));
    let mut given = args.codes.into_iter();
    let trip = args.trip.as_deref();
    let mut all_admitted = None;
    while let Some(code) = match &mut stdin {
        Some(stdin) => next_code(stdin).await?,
        None => given.next(),
    } {
        let verdict = match &mut checker {
            Checker::Offline(offline) => offline.check(&code, trip),
            Checker::Online(online) => online.check(&code, trip).await.map_err(undecided)?,
        };
        context.print(&verdict)?;
        all_admitted = Some(verdict.admitted && all_admitted.unwrap_or(true));
    }
    match all_admitted {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::silent(Exit::Refused)),
        // A gate must not open because the scanner read nothing.
        None => Err(Failure::usage("no code was given")),
    }
}

fn online(context: &Context, args: &Args) -> Result<Online, Failure> {
    let secret = |name: &str| {
        std::env::var(name).map_err(|_| {
            Failure::usage(format!("{name} is not set"))
                .hint("see `seatgrid check-in --help`; --keys checks without credentials")
        })
    };
    let credential = match args.email.clone() {
        Some(email) => {
            Credential::Staff { email, password: secret(PASSWORD_VARIABLE)?, org: args.org.clone() }
        }
        None => Credential::ApiKey(secret(API_KEY_VARIABLE)?.trim().to_owned()),
    };
    let ca = context.connection.tls_ca.as_deref().map(read).transpose()?;
    let url = args.url.as_deref().unwrap_or_default();
    Ok(Online::new(url, credential, ca.as_deref().map(str::as_bytes))?)
}

fn read(file: &Path) -> Result<String, Failure> {
    node::text_file::read(file, MAX_FILE_BYTES)
        .map_err(|error| Failure::usage(format!("{}: {error}", file.display())))
}

/// Skips blank lines.
async fn next_code(stdin: &mut BufReader<Stdin>) -> Result<Option<String>, Failure> {
    loop {
        let mut line = Vec::new();
        match (&mut *stdin).take(MAX_LINE_BYTES).read_until(b'\n', &mut line).await? as u64 {
            0 => return Ok(None),
            MAX_LINE_BYTES => return Err(Failure::usage("a line is too long to be a code")),
            _ if line.trim_ascii().is_empty() => {}
            _ => return Ok(Some(String::from_utf8_lossy(&line).into_owned())),
        }
    }
}

/// The exit code of a refusal is kept for tickets, so a refused credential is a usage error.
fn undecided(error: edge::Error) -> Failure {
    match error.status() {
        500.. => Failure::from(error).hint("--keys checks offline"),
        _ => Failure::usage(escape::inline(&error.to_string())),
    }
}

impl Show for Verdict {
    fn text(&self) -> String {
        let mut parts = vec![match &self.message {
            None => "admitted".to_owned(),
            Some(reason) => match self.checked_in_at {
                Some(at) => format!("refused: {reason} at {at:.0}"),
                None => format!("refused: {reason}"),
            },
        }];
        parts.extend(self.holder.clone());
        if let Some(ticket) = &self.ticket {
            parts.push(format!("{} to {}", ticket.origin, ticket.destination));
            parts.extend(ticket.departs_at.map(|at| format!("{at:.0}")));
            let name = || ticket.seat.as_ref().map(|seat| format!("seat {seat}"));
            parts.extend(ticket.seat_label.clone().or_else(name));
            parts.extend([&ticket.zone, &ticket.passenger].into_iter().flatten().cloned());
            parts.extend((ticket.admits > 1).then(|| format!("{} persons", ticket.admits)));
            parts.push(format!("trip {}", ticket.trip_id));
        }
        parts.extend(self.outdated.then(|| "changed since it was printed".to_owned()));
        escape::inline(&parts.join(" | "))
    }
}
