//! Process shutdown signals.

use std::io::Read as _;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

/// Waits for SIGTERM or SIGINT. With `until_stdin_ends`, EOF on stdin also counts, so that a child
/// process exits with its parent.
pub async fn shutdown_signal(until_stdin_ends: bool) {
    let terminated = async {
        match signal(SignalKind::terminate()) {
            Ok(mut signal) => drop(signal.recv().await),
            Err(_) => std::future::pending().await,
        }
    };
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        () = terminated => {}
        () = stdin_ended(until_stdin_ends) => {}
    }
}

/// Waits for EOF on a dedicated thread. A pending tokio stdin read would block runtime shutdown for
/// as long as the parent lives, even after SIGTERM.
async fn stdin_ended(enabled: bool) {
    let (sender, ended) = oneshot::channel();
    let wait = move || {
        let mut stdin = std::io::stdin();
        let mut byte = [0];
        while matches!(stdin.read(&mut byte), Ok(1..)) {}
        // The send fails only if the node is already stopping.
        let _ = sender.send(());
    };
    let thread = std::thread::Builder::new().name("stdin".to_owned());
    if !enabled || thread.spawn(wait).is_err() || ended.await.is_err() {
        std::future::pending().await
    }
}
