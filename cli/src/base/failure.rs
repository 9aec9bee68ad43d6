//! Command errors: messages, hints, JSON details and exit codes.

use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue};
use client_sdk::ids::TripId;
use client_sdk::layout::LayoutError;
use client_sdk::pb::Code;
use client_sdk::{Error, Refusal};
use gtfs::error::GtfsError;
use proto::code::meaning;
use serde_json::{Value, json};

use super::escape;
use super::places::PlacesView;
use super::value::{legs_text, state_text, unix_ms_text};

/// Process exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exit {
    Failed = 1,
    Usage = 2,
    NotFound = 3,
    Refused = 4,
    Unavailable = 5,
    Interrupted = 130,
}

/// The error type of all commands.
#[derive(Debug)]
pub(crate) struct Failure {
    exit: Exit,
    message: String,
    hint: Option<String>,
    /// Extra fields for `--output json`.
    detail: Value,
    /// Exit without printing a message.
    quiet: bool,
}

impl Failure {
    /// A general failure, such as a local I/O error.
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self::with_exit(Exit::Failed, message)
    }

    /// Invalid command-line usage.
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::with_exit(Exit::Usage, message)
    }

    pub(crate) fn with_exit(exit: Exit, message: impl Into<String>) -> Self {
        Self { exit, message: message.into(), hint: None, detail: Value::Null, quiet: false }
    }

    /// The user pressed Ctrl-C.
    pub(crate) fn interrupted() -> Self {
        Self { quiet: true, ..Self::with_exit(Exit::Interrupted, "interrupted") }
    }

    /// Sets only the exit code, for commands that have already printed their result.
    pub(crate) fn silent(exit: Exit) -> Self {
        Self { quiet: true, ..Self::with_exit(exit, "") }
    }

    /// Adds a suggested next step.
    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Names the place, such as a line of a file, that led to the failure.
    pub(crate) fn within(mut self, place: &str) -> Self {
        self.message = format!("{place}: {}", self.message);
        self
    }

    /// Names a subject, such as `node 3`, unless the message already does.
    pub(crate) fn about(self, subject: &str) -> Self {
        // `node 31` is another subject.
        let ends_name = |rest: &str| rest.is_empty() || rest.starts_with([' ', ':', ',', ';']);
        let is_named = self.message.split(subject).skip(1).any(ends_name);
        if is_named { self } else { self.within(subject) }
    }

    /// Replaces the name of a request's field in the message with one that the user knows.
    pub(crate) fn renaming(mut self, field: &str, name: &str) -> Self {
        self.message = self.message.replace(field, &escape::inline(name));
        self
    }

    /// Replaces a placeholder in the commands that the hint suggests.
    pub(crate) fn fill_hint(mut self, placeholder: &str, value: &str) -> Self {
        if let Some(hint) = &mut self.hint {
            // A placeholder is a whole word, and may be the last one of a quoted command.
            for end in [' ', '`'] {
                *hint = hint.replace(&format!(" {placeholder}{end}"), &format!(" {value}{end}"));
            }
        }
        self
    }

    /// Adds a field for `--output json`.
    pub(crate) fn with_field(mut self, name: &str, value: &impl serde::Serialize) -> Self {
        self.detail[name] = json!(value);
        self
    }

    /// Adds a step to take before the one already suggested.
    pub(crate) fn prepend_hint(mut self, first: String) -> Self {
        match self.hint.take() {
            Some(next) => self.hint(format!("{first}; {next}")),
            None => self.hint(first),
        }
    }

    /// Whether the cluster answered with `code`.
    pub(crate) fn has_code(&self, code: Code) -> bool {
        self.detail["code"] == meaning(code).name
    }

    /// The trip that refused its part of a bundle.
    pub(crate) fn trip(&self) -> Option<TripId> {
        TripId::new(self.detail["trip"].as_str()?).ok()
    }

    /// Whether a call to the cluster failed.
    pub(crate) fn is_from_cluster(&self) -> bool {
        self.detail["code"].is_string()
    }

    /// Whether the message already says what was observed on each node.
    pub(crate) fn names_nodes(&self) -> bool {
        self.detail["nodes"].is_array()
    }

    /// Whether the failure prints that the cluster is unavailable or timed out.
    pub(crate) fn reports_outage(&self) -> bool {
        self.exit == Exit::Unavailable && !self.quiet
    }

    pub(crate) fn exit_code(&self) -> ExitCode {
        ExitCode::from(self.exit as u8)
    }

    /// Whether the command has already printed what went wrong.
    pub(crate) fn is_quiet(&self) -> bool {
        self.quiet
    }

    pub(crate) fn as_text(&self) -> String {
        let hint = self.hint.as_ref().map(|hint| format!("hint: {}\n", escape::inline(hint)));
        format!("error: {}\n{}", self.message, hint.unwrap_or_default())
    }

    pub(crate) fn as_json(&self) -> Value {
        let mut error = json!({ "message": self.message, "exit": self.exit as u8 });
        if let Some(hint) = &self.hint {
            error["hint"] = json!(hint);
        }
        if let Value::Object(detail) = &self.detail {
            for (key, value) in detail {
                error[key] = value.clone();
            }
        }
        json!({ "error": error })
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let code = meaning(error.code());
        let exit = match &error {
            Error::Refused(refusal) if !refusal.superseded && code.grpc as i32 == NOT_FOUND => {
                Exit::NotFound
            }
            Error::Refused(_) | Error::CursorExpired { .. } => Exit::Refused,
            Error::Invalid(_) => Exit::Usage,
            Error::Overloaded { .. }
            | Error::Unavailable { .. }
            | Error::DeadlineExceeded { .. }
            | Error::Unknown { .. }
            | Error::Internal { code: Code::TripDamaged, .. } => Exit::Unavailable,
            _ => Exit::Failed,
        };
        let mut detail = json!({ "code": code.name, "retryable": error.is_retryable() });
        if error.is_replayed() {
            detail["replayed"] = json!(true);
        }
        if error.is_final() {
            detail["is_final"] = json!(true);
        }
        let mut hint = None;
        let mut message = error.to_string();
        match &error {
            Error::Refused(refusal) => {
                hint = refusal_hint(refusal);
                add_refusal(&mut detail, refusal);
            }
            Error::Invalid(invalid) if !invalid.field.is_empty() => {
                detail["field"] = json!(invalid.field);
                if !message.contains(&invalid.field) {
                    message = format!("{}: {message}", invalid.field);
                }
            }
            Error::Unknown { .. } => {
                let advice = "a read can be repeated; a change may have taken effect, so check \
                              first, or retry with the same id if the command has --id";
                hint = Some(advice.to_owned());
            }
            Error::Internal { code: Code::TripDamaged, .. } => {
                let advice = "start the nodes that are down; if none has the trip, run `seatgrid \
                              trip restore TRIP --from BACKUP` or `seatgrid trip delete TRIP \
                              --force`";
                hint = Some(advice.to_owned());
            }
            Error::CursorExpired { shard, first_offset, lost_history, .. } => {
                detail["shard"] = json!(shard.get());
                detail["first_offset"] = json!(first_offset);
                let reset = format!("seatgrid feed reset GROUP --shard {shard} --to oldest");
                let next = match lost_history {
                    true => "run it again to continue from the restored state".to_owned(),
                    false => format!("`{reset}` skips the gap"),
                };
                hint = Some(format!("{next}; `seatgrid holds` lists the state"));
            }
            _ => {}
        }
        if let Some(trip) = refusing_trip(&error) {
            detail["trip"] = json!(trip.as_str());
            let prefix = format!("trip {trip}: ");
            if !message.starts_with(&prefix) {
                message.insert_str(0, &prefix);
            }
        }
        Self { hint, detail, ..Self::with_exit(exit, escape::inline(&message)) }
    }
}

/// Converts an argument parsing error.
impl From<clap::Error> for Failure {
    fn from(error: clap::Error) -> Self {
        let text = error.render().to_string();
        let text = text.strip_prefix("error: ").unwrap_or(&text);
        let (message, rest) = text.split_once("\n\n").unwrap_or((text, ""));
        let argument = match error.get(ContextKind::InvalidArg) {
            Some(ContextValue::String(argument)) => json!(argument),
            Some(ContextValue::Strings(arguments)) => json!(arguments),
            _ => Value::Null,
        };
        let code = meaning(Code::InvalidArgument).name;
        let detail = json!({ "code": code, "retryable": false, "argument": argument });
        let hint = rest.split_whitespace().collect::<Vec<_>>().join(" ");
        let hint = Some(hint).filter(|hint| !hint.is_empty());
        Self { hint, detail, ..Self::usage(message.trim_end()) }
    }
}

/// The gRPC status code `NOT_FOUND`.
const NOT_FOUND: i32 = 5;

/// The trip that refused its part of a bundle.
fn refusing_trip(error: &Error) -> Option<&TripId> {
    match error {
        Error::Invalid(invalid) => invalid.trip.as_ref(),
        _ => error.refusal()?.trip.as_ref(),
    }
}

fn refusal_hint(refusal: &Refusal) -> Option<String> {
    if refusal.superseded {
        let next = match (refusal.code, refusal.state) {
            (Code::UnknownBlock, _) => "`seatgrid seat explain TRIP SEAT` shows the present state",
            (_, Some(_)) => "`seatgrid lookup TRIP HOLD` shows the present state",
            (_, None) => "a new hold needs a new id",
        };
        return Some(format!("nothing was executed; {next}"));
    }
    let mut parts = Vec::new();
    if refusal.replayed {
        parts.push("this is the stored result of an earlier command; use a new --id".to_owned());
    }
    parts.extend(code_hint(refusal.code).map(str::to_owned));
    parts.extend(refusal.next_class.iter().map(|class| format!("next open class: {class}")));
    if !refusal.alternatives.is_empty() {
        parts.push(match refusal.code {
            Code::SelectionRule => {
                format!("nearest valid choice: {}", refusal.alternatives.join(" "))
            }
            _ => format!("available seats: {}", refusal.alternatives.join(", ")),
        });
    }
    if let Some(at) = refusal.retry_at {
        parts.push(format!("try again at {}", unix_ms_text(at.as_unix_ms())));
    }
    // The count of a closed class is not that of the free places, and its message has it.
    if refusal.available < refusal.requested && refusal.code != Code::ClassClosed {
        parts.push(format!("{} requested, {} available", refusal.requested, refusal.available));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Suggests a next step for a refusal.
fn code_hint(code: Code) -> Option<&'static str> {
    match code {
        Code::TripNotFound => Some("ids must match exactly; see `seatgrid trip list`"),
        Code::UnknownSeat => Some("`seatgrid trip show TRIP --seats` draws the seats"),
        Code::UnknownZone => Some("`seatgrid trip show TRIP` lists the zones"),
        Code::UnknownHold => Some("use the id that `seatgrid hold` printed for this trip"),
        Code::UnknownBlock => Some("`seatgrid blocks TRIP` lists the blocks"),
        Code::IdReused => Some(
            "a retry must repeat the command exactly; use a new id for a new command or a reopened trip",
        ),
        Code::SaleClosed => Some("`seatgrid trip show TRIP` shows whether later stops are on sale"),
        Code::NotEntitled => Some("see --entitled, and the rules in `seatgrid trip show TRIP`"),
        Code::WrongChannel => Some("see --channel and `seatgrid channel list TRIP`"),
        Code::ClassClosed | Code::UnknownClass => Some("see `seatgrid class list TRIP`"),
        Code::SelectionRule => Some("--override-rules skips the selection rules"),
        Code::UnknownSeason => Some("see `seatgrid season list`"),
        Code::BookingsAffected => Some("see `seatgrid holds TRIP`; --force ends those affected"),
        Code::VersionMismatch => Some("the trip has changed; review it and try again"),
        Code::NamesChanged => Some(
            "`seatgrid trip show TRIP --seats` shows the present names, and the id for --if-names",
        ),
        Code::WaitlistFull => Some("see `seatgrid waitlist list TRIP`, and try again later"),
        Code::CursorExpired => Some("choose a later time; see [retention] in cluster.toml"),
        Code::ClusterClosed => Some(
            "bring lost bookings back with `seatgrid booking load`, then run `seatgrid cluster \
             reopen`",
        ),
        Code::GroupFenced => Some("`seatgrid feed groups` shows the consumer of each shard"),
        _ => None,
    }
}

fn add_refusal(detail: &mut Value, refusal: &Refusal) {
    let blocking: Vec<Value> = refusal
        .blocking
        .iter()
        .map(|seat| {
            let legs = seat.legs.map(legs_text);
            json!({ "seat": seat.seat, "legs": legs, "state": seat.state().as_str_name() })
        })
        .collect();
    detail["blocking"] = json!(blocking);
    detail["alternatives"] = json!(refusal.alternatives);
    if let Some(at) = refusal.retry_at {
        detail["retry_at_ms"] = json!(at.as_unix_ms());
    }
    if refusal.superseded {
        detail["superseded"] = json!(true);
        detail["state"] = json!(refusal.state.map(state_text));
    }
    if let Some(places) = &refusal.places {
        detail["places"] = json!(PlacesView::from(&**places));
    }
    if let Some(class) = &refusal.next_class {
        detail["next_class"] = json!(class);
    }
    if let Some(fence) = refusal.fence {
        detail["fence"] = json!(fence.get());
    }
    if let Some(field) = &refusal.field {
        detail["field"] = json!(field);
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::new(error.to_string())
    }
}

impl From<LayoutError> for Failure {
    fn from(error: LayoutError) -> Self {
        Self { hint: error.hint(), ..Self::new(error.to_string()) }
    }
}

impl From<GtfsError> for Failure {
    fn from(error: GtfsError) -> Self {
        match error {
            GtfsError::UnknownTimeZone { .. } => Self::new(format!(
                "{error}; correct it, or pass --time-zone with a name such as Europe/Berlin"
            )),
            _ => Self::new(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client_sdk::pb::Problem;

    fn failure(code: Code) -> Failure {
        let problem =
            Problem { alternatives: vec!["14B".into()], ..Problem::new(code, "seat 14A is taken") };
        Failure::from(Error::from(problem))
    }

    #[test]
    fn an_error_says_what_is_wrong_and_then_what_to_do() {
        let text = failure(Code::SeatTaken).as_text();
        assert_eq!(text, "error: seat 14A is taken\nhint: available seats: 14B\n");
    }

    #[test]
    fn scripts_can_tell_refusals_from_outages() {
        let exits = [
            (Code::SeatTaken, Exit::Refused),
            (Code::IdReused, Exit::Refused),
            (Code::TripNotFound, Exit::NotFound),
            (Code::UnknownSeat, Exit::NotFound),
            (Code::InvalidTtl, Exit::Usage),
            (Code::Overloaded, Exit::Unavailable),
            (Code::UnknownOutcome, Exit::Unavailable),
            (Code::Internal, Exit::Failed),
        ];
        for (code, exit) in exits {
            assert_eq!(failure(code).exit, exit, "{code:?}");
        }
    }

    #[test]
    fn json_errors_carry_the_code_and_the_alternatives() {
        let error = &failure(Code::SeatTaken).as_json()["error"];
        assert_eq!(error["code"], "SEAT_TAKEN");
        assert_eq!(error["exit"], 4);
        assert_eq!(error["alternatives"], json!(["14B"]));
    }

    #[test]
    fn stored_seat_names_cannot_add_lines_to_an_error() {
        let problem = Problem::new(Code::SeatTaken, "not free: 1\nA");
        let error = Error::from(Problem { alternatives: vec!["1\nB".into()], ..problem });
        let text = Failure::from(error).as_text();
        assert_eq!(text, "error: not free: 1\\nA\nhint: available seats: 1\\nB\n");
    }
}
