//! `seatgrid check-in`: judges scanned tickets, offline or through the edge.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use edge::check_in::{Conditions, Credential, Offline, Online, Verdict};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, Stdin};

use crate::base::failure::{Exit, Failure};
use crate::base::output::Show;
use crate::base::{escape, value};
use crate::context::Context;

/// The keys' file lists the changed bookings of all upcoming trips.
const MAX_FILE_BYTES: u64 = 256 << 20;
/// Far more than a QR code holds.
const MAX_LINE_BYTES: u64 = 64 << 10;
const API_KEY_VARIABLE: &str = "SEATGRID_API_KEY";
const PASSWORD_VARIABLE: &str = "SEATGRID_PASSWORD";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The text of each QR code. Without any, codes are read from standard input, one per line.
    #[arg(value_name = "CODE")]
    codes: Vec<String>,
    /// Check offline, against a copy of the shop's /api/v1/check-ins/keys or
    /// /.well-known/ticket-keys.json. The file is read again when it changes.
    #[arg(long, value_name = "FILE", conflicts_with = "email")]
    keys: Option<PathBuf>,
    /// Refuse to check offline with a file that was fetched longer ago than this.
    #[arg(long, value_name = "DURATION", value_parser = value::positive_duration, default_value = "24h")]
    max_age: Duration,
    /// Where offline admissions are recorded. The default is seatgrid/scans in $XDG_STATE_HOME or
    /// ~/.local/state.
    #[arg(long, value_name = "DIR", requires = "keys")]
    scans: Option<PathBuf>,
    /// Check online at this shop, with the key in SEATGRID_API_KEY or with --email.
    #[arg(long, env = "SEATGRID_URL", required_unless_present = "keys")]
    url: Option<String>,
    /// Sign in as this member of staff, with the password in SEATGRID_PASSWORD.
    #[arg(long)]
    email: Option<String>,
    /// The organisation's id, for a member of several.
    #[arg(long, requires = "email", value_name = "ID")]
    org: Option<String>,
    /// Refuse tickets for other trips. Without it, tickets for other dates are refused.
    #[arg(long, value_name = "ID")]
    trip: Option<String>,
    /// Also admit tickets for another date, and those whose ride is over.
    #[arg(long)]
    any_time: bool,
}

enum Checker {
    Offline(OfflineGate),
    Online(Online),
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let mut checker = match &args.keys {
        Some(file) => Checker::Offline(OfflineGate::open(file, &args)?),
        None => Checker::Online(online(context, &args)?),
    };
    let mut stdin = args.codes.is_empty().then(|| BufReader::new(tokio::io::stdin()));
    let mut given = args.codes.into_iter();
    let conditions = Conditions { trip_id: args.trip, today_only: false, any_time: args.any_time };
    let mut all_admitted = None;
    while let Some(code) = match &mut stdin {
        Some(stdin) => next_code(stdin).await?,
        None => given.next(),
    } {
        let verdict = match &mut checker {
            Checker::Offline(offline) => offline.check(&code, &conditions)?,
            Checker::Online(online) => online.check(&code, &conditions).await.map_err(undecided)?,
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

/// Follows the keys' file, which another program may fetch again while scans arrive.
struct OfflineGate {
    offline: Offline,
    file: PathBuf,
    modified_at: Option<SystemTime>,
    max_age: Duration,
}

impl OfflineGate {
    fn open(file: &Path, args: &Args) -> Result<Self, Failure> {
        let scans = args.scans.clone().or_else(default_scans).ok_or_else(|| {
            Failure::usage("there is no home directory to record admissions in")
                .hint("name a directory with --scans")
        })?;
        let modified_at = modified_at(file);
        let offline = Offline::new(&read(file)?, &scans)?;
        Ok(Self { offline, file: file.to_owned(), modified_at, max_age: args.max_age })
    }

    fn check(&mut self, code: &str, conditions: &Conditions) -> Result<Verdict, Failure> {
        let modified_at = modified_at(&self.file);
        // A download that is incomplete or has failed leaves the previous content in use.
        if modified_at != self.modified_at
            && let Ok(keys) = read(&self.file)
            && self.offline.reload(&keys).is_ok()
        {
            self.modified_at = modified_at;
        }
        if self.offline.age() > self.max_age {
            let message =
                format!("{} is too old to know which codes are void", self.file.display());
            return Err(Failure::usage(message).hint("fetch it again, or raise --max-age"));
        }
        Ok(self.offline.check(code, conditions)?)
    }
}

/// `None` for a pipe, which can be read only once.
fn modified_at(file: &Path) -> Option<SystemTime> {
    file.metadata().ok().filter(std::fs::Metadata::is_file)?.modified().ok()
}

fn default_scans() -> Option<PathBuf> {
    let state = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|it| it.is_absolute());
    let state = state.or_else(|| Some(std::env::home_dir()?.join(".local/state")))?;
    Some(state.join("seatgrid/scans"))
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
