//! Three real nodes, with the command line and an SDK client connected to them.

use std::process::Command;

use client_sdk::{Client, FeedStart, Options};
use node::StartOptions;
use serde_json::Value;
use testkit::DEADLINE;

use crate::dev_process::BINARY;
use crate::support::Cluster;

/// Commands block their thread, so tests need the multi-threaded runtime.
pub(crate) struct Operator {
    pub(crate) cluster: Cluster,
    pub(crate) client: Client,
}

impl Operator {
    pub(crate) async fn start() -> Self {
        Self::with_options(StartOptions::default()).await
    }

    pub(crate) async fn with_options(options: StartOptions) -> Self {
        let cluster = Cluster::with_options("", options).await;
        let client = Client::connect([cluster.endpoint(1)], Options::default().deadline(DEADLINE))
            .await
            .unwrap();
        // Waits until every shard has activated the cluster version.
        client.tail_feed(FeedStart::End).await.unwrap();
        Self { cluster, client }
    }

    /// Builds a command that runs among the sample layouts. `#N` stands for a fixed UUID, and
    /// `~/` for the layouts of these tests.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(BINARY);
        command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../samples/layouts"));
        command.args(["--timeout", "30s", "--endpoints", &self.cluster.endpoint(1)]);
        let line = line.replace("~/", "../../cli/tests/commands/layouts/");
        command.args(line.replace('#', &"a".repeat(31)).split_whitespace());
        command
    }

    /// Returns all that a command printed, after checking its exit code.
    pub(crate) fn text(&self, line: &str, code: i32) -> String {
        let output = self.command(line).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        println!("$ {line}\n{text}");
        assert_eq!(output.status.code(), Some(code), "{line}: {text}");
        text
    }

    /// Returns the JSON lines of a successful command.
    pub(crate) fn json(&self, line: &str) -> Vec<Value> {
        let text = self.text(&format!("{line} -o json"), 0);
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Runs lines of the form `command | exit code | text | ...`. The output must contain each
    /// text, ignoring alignment, and lack each `!text`. The exit code defaults to 0.
    pub(crate) fn script(&self, script: &str) {
        for line in script.trim().lines() {
            let mut parts = line.split('|').map(str::trim);
            let text = self
                .text(parts.next().unwrap(), parts.next().map_or(0, |code| code.parse().unwrap()));
            let text = Vec::from_iter(text.split_whitespace()).join(" ");
            for part in parts {
                assert_eq!(
                    text.contains(part.trim_start_matches('!')),
                    !part.starts_with('!'),
                    "{line}: {text}"
                );
            }
        }
    }
}
