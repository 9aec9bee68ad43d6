//! Offline check-in: the code, the fetched file and the device's own scans give a ticket's standing.

use std::path::Path;
use std::time::Duration;

use base::error::{Error, Result};
use base::tenant::{self, PLATFORM};
use base::time::Time;
use serde_json::Value;

use super::check_in::Verdict;
use super::code::{Claims, Ticket};
use super::gate_file::{GateFile, digest};
use super::scans::{Entry, Scans};
use super::validity::{self, Conditions, REFUSALS, Standing};
use crate::orders::ticket_changes::Changes;
use crate::orders::tickets::is_postponed;

/// Checks tickets without the shop. It knows what the shop knew when the file was fetched.
#[non_exhaustive]
pub struct Offline {
    file: GateFile,
    scans: Scans,
}

impl Offline {
    /// Takes the content of `/api/v1/check-ins/keys` or `/.well-known/ticket-keys.json`, and the
    /// directory in which this device records its admissions.
    ///
    /// # Errors
    /// If that is another file, or the directory cannot be written.
    pub fn new(keys: &str, scans: &Path) -> Result<Self> {
        Ok(Self { file: parse(keys)?, scans: Scans::open(scans)? })
    }

    /// Continues with a file that was fetched again.
    ///
    /// # Errors
    /// If it is invalid. The previous one then stays.
    pub fn reload(&mut self, keys: &str) -> Result<()> {
        self.file = parse(keys)?;
        Ok(())
    }

    /// The time since the file was fetched.
    #[must_use]
    pub fn age(&self) -> Duration {
        Duration::from_millis(u64::try_from(Time::now().0 - self.file.fetched_at.0).unwrap_or(0))
    }

    /// Judges a scanned code. An admission is on the disk before this returns.
    ///
    /// # Errors
    /// If the admissions cannot be read or written.
    pub fn check(&self, code: &str, conditions: &Conditions) -> Result<Verdict> {
        match self.admit(code, conditions) {
            Err(error) if REFUSALS.iter().any(|it| it.name == error.code.name) => {
                Ok(Verdict::refusal(error.code.name, &error.message, error.details.into()))
            }
            result => result,
        }
    }

    fn admit(&self, code: &str, conditions: &Conditions) -> Result<Verdict> {
        let claims = Claims::verify(code, &self.file.keys)?;
        self.ensure_own(&claims)?;
        let unchanged = Changes::default();
        let changes = self.file.bookings.get(&digest(&claims.id)).unwrap_or(&unchanged);
        let printed = claims.period(self.file.grace_s);
        let period = changes.period.unwrap_or(printed);
        let mut ticket = Ticket::from(claims.clone());
        ticket.admits = changes.group.unwrap_or(ticket.admits);
        let outdated =
            period.expires_at != printed.expires_at || period.starts_at != printed.starts_at;
        if outdated {
            ticket.departs_at = period.starts_at;
            ticket.expires_at = period.expires_at;
        }

        // Several processes can share the directory, and only one of them may admit the ticket.
        let scans = self.scans.lock()?;
        let own_scan = scans.get(&ticket.id)?;
        let own_scan = own_scan.filter(|scan| !is_postponed(scan.starts_at, period.starts_at));
        let is_group = claims.group.is_some();
        let shops_scan =
            if is_group { changes.used.values().next() } else { changes.used.get(&claims.n) };
        let standing = Standing {
            is_void: changes.ended || !is_group && changes.void.contains(&claims.n),
            is_code_replaced: changes.versions.get(&claims.n).copied() > claims.v,
            // Such a ticket is void, or its ride is over.
            is_for_earlier_trip: false,
            checked_in_at: own_scan.map(|scan| scan.checked_in_at).or(shops_scan.copied()),
            period,
        };
        let now = Time::now();
        validity::check(&ticket, &standing, conditions, now)?;
        let entry = Entry {
            checked_in_at: now,
            starts_at: period.starts_at,
            expires_at: period.expires_at,
        };
        scans.insert(&ticket.id, &entry)?;
        Ok(Verdict {
            admitted: true,
            ticket: Some(ticket),
            outdated,
            checked_in_at: Some(now),
            ..Verdict::default()
        })
    }

    fn ensure_own(&self, claims: &Claims) -> Result<()> {
        let Some(org) = &self.file.organisation_id else { return Ok(()) };
        let trip = claims.trip.parse()?;
        let owner = tenant::of_trip(&trip);
        // The id of an organizer's older show does not name its organisation.
        if owner == org || owner == PLATFORM { Ok(()) } else { Err(validity::foreign()) }
    }
}

fn parse(text: &str) -> Result<GateFile> {
    let invalid = |reason: String| {
        let files = "/api/v1/check-ins/keys or /.well-known/ticket-keys.json";
        Error::invalid("keys", format!("must be a copy of the shop's {files}: {reason}"))
    };
    let text = text.trim_start_matches('\u{feff}');
    let json: Value = serde_json::from_str(text).map_err(|error| invalid(error.to_string()))?;
    if json["keys"].as_array().is_none_or(Vec::is_empty) {
        return Err(invalid("it has no key".into()));
    }
    if json["bookings"].is_null() {
        return Err(invalid("it lacks the void codes, so fetch it again".into()));
    }
    serde_json::from_value(json).map_err(|error| invalid(error.to_string()))
}
