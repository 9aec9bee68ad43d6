//! Crash points for the saga's recovery tests.

/// In debug builds, aborts the process if `SEATGRID_CRASH_AT` names this point. CI fails unless it
/// finds every point's message in the log of a test.
#[track_caller]
pub fn point(name: &str) {
    if cfg!(debug_assertions) && std::env::var_os("SEATGRID_CRASH_AT").is_some_and(|at| at == name)
    {
        eprintln!("aborting at crash point {name} in {}", std::panic::Location::caller().file());
        std::process::abort();
    }
}
