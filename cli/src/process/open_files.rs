//! The process's limit on open files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit on open files (often 1,024) to the hard limit, because each connection
/// needs a descriptor. Failure is ignored.
pub(crate) fn raise_open_file_limit() {
    let files = Resource::Nofile;
    let limit = getrlimit(files);
    let _ = setrlimit(files, Rlimit { current: limit.maximum, ..limit });
}
