//! Crash points for the saga's recovery tests.

/// In debug builds, aborts the process if `SEATGRID_CRASH_AT` names this point.
pub fn point(name: &str) {
    if cfg!(debug_assertions) && std::env::var_os("SEATGRID_CRASH_AT").is_some_and(|at| at == name)
    {
        std::process::abort();
    }
}
