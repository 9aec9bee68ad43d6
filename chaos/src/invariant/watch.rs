//! Watchers receive every change once, in order and as logged. Only a snapshot event may skip
//! changes.

use actors::watch::WatchEvent;

use super::{Event, Invariant, Subject, Watched};

pub(super) struct Watch;

impl Invariant for Watch {
    fn name(&self) -> &'static str {
        "watch"
    }

    fn demands(&self) -> &'static str {
        "watchers receive every change once, in order and without gaps"
    }

    fn subject(&self) -> Subject {
        Subject::Watched
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Watched(watched) = event else { return Ok(()) };
        let what = |what: String| Err(format!("trip {}: {what}", watched.trip.as_str()));
        let Watched { has, change: replayed, version, .. } = *watched;
        match watched.event {
            WatchEvent::Change(change, _) if has.is_none_or(|has| change.version != has + 1) => {
                what(format!("version {has:?} is followed by change {}", change.version))
            }
            WatchEvent::Change(change, _) if replayed != Some(change) => {
                what(format!("watcher received {change:?}, but the log has {replayed:?}"))
            }
            WatchEvent::Snapshot(map)
                if version.is_some_and(|version| version != map.version()) =>
            {
                let at = map.position();
                let shown = map.version();
                what(format!(
                    "watcher received version {shown} at {at}, but the log has {version:?}"
                ))
            }
            _ => Ok(()),
        }
    }
}
