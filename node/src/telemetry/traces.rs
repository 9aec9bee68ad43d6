//! The node's part of a distributed trace. A node continues the traces of its callers and starts
//! none, so the caller's sampling decision also bounds the cost here.

use std::sync::Arc;

use actors::request::{Answer, AnswerSink, Failure};
use actors::seat_map::ReplyStatus;
use parking_lot::Mutex;
use proto::ids::ShardId;
use proto::trace::{self, TARGET, TRACEPARENT};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use tonic::codegen::http::{Request, Uri};
use tracing::field::Empty;
use tracing::{Span, info_span};

use crate::wire::RoutedRef;

/// `[tracing]`
#[derive(Clone, Debug, Default, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct TracingOptions {
    /// URL of an OTLP/gRPC collector. Without one, tracing is off.
    #[serde(deserialize_with = "endpoint")]
    pub endpoint: Option<String>,
    /// The share of new traces that is sampled. Default: all.
    #[serde(deserialize_with = "ratio")]
    pub sample_ratio: Option<f64>,
}

fn endpoint<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    let url = String::deserialize(value)?;
    if url.parse::<Uri>().is_ok_and(|url| url.scheme_str() == Some("http")) {
        return Ok(Some(url));
    }
    Err(D::Error::custom("tracing.endpoint must be an http:// URL such as http://127.0.0.1:4317"))
}

fn ratio<'de, D: Deserializer<'de>>(value: D) -> Result<Option<f64>, D::Error> {
    let ratio = f64::deserialize(value)?;
    if (0.0..=1.0).contains(&ratio) {
        return Ok(Some(ratio));
    }
    Err(D::Error::custom(format!("tracing.sample_ratio must be between 0 and 1, got {ratio}")))
}

/// The server span of a call, if it has a `traceparent` header.
#[inline]
pub(crate) fn call<B>(request: &Request<B>) -> Span {
    let header = trace::is_enabled().then(|| request.headers().get(TRACEPARENT)).flatten();
    header.and_then(|value| value.to_str().ok()).map_or_else(Span::none, |parent| {
        server_span(parent, request.uri().path().trim_start_matches('/'))
    })
}

fn server_span(traceparent: &str, method: &str) -> Span {
    trace::resume(traceparent, || {
        info_span!(
            target: TARGET, parent: None, "grpc",
            otel.name = format_args!("{method:.100}"), otel.kind = "server", rpc.system = "grpc",
        )
    })
}

/// Traces the command of a unary call, if the call is sampled.
#[inline]
pub(crate) fn unary(
    sink: Arc<dyn AnswerSink>,
    routed: &RoutedRef<'_>,
    shard: ShardId,
) -> Arc<dyn AnswerSink> {
    match trace::current() {
        Some(_) => TracedSink::wrap(sink, routed, shard),
        None => sink,
    }
}

/// Traces a pipelined command that came with a `traceparent`.
#[cold]
pub(crate) fn pipelined(
    sink: Arc<dyn AnswerSink>,
    routed: &RoutedRef<'_>,
    shard: ShardId,
    traceparent: &str,
) -> Arc<dyn AnswerSink> {
    // The command's span keeps this one open until the reply.
    let _entered = server_span(traceparent, "seatgrid.v1.Inventory/Pipeline").entered();
    unary(sink, routed, shard)
}

/// Records the stages of one command as the shard reports them.
struct TracedSink {
    sink: Arc<dyn AnswerSink>,
    /// The open stage: admission and group commit, then replication and apply.
    stage: Mutex<Span>,
    command: Span,
}

impl TracedSink {
    #[cold]
    fn wrap(
        sink: Arc<dyn AnswerSink>,
        routed: &RoutedRef<'_>,
        shard: ShardId,
    ) -> Arc<dyn AnswerSink> {
        let command = info_span!(
            target: TARGET, "shard",
            otel.name = format_args!("shard.{}", routed.command.body.kind().label()),
            otel.status_code = Empty,
            seatgrid.trip = routed.trip.as_str(),
            seatgrid.shard = i64::from(shard.get()),
            seatgrid.command_id = %routed.command.id,
            seatgrid.outcome = Empty,
            seatgrid.log_index = Empty,
        );
        let stage = Mutex::new(info_span!(target: TARGET, parent: &command, "shard.admit"));
        Arc::new(Self { sink, stage, command })
    }

    fn finish(&self, answer: &Answer) {
        *self.stage.lock() = Span::none();
        self.command.record("seatgrid.outcome", answer.code());
        match answer {
            Answer::Decided { position, .. } => {
                self.command.record("seatgrid.log_index", position.index().get().cast_signed());
            }
            Answer::Failed(Failure::NotLeader { .. }) => {}
            Answer::Failed(_) => {
                self.command.record("otel.status_code", "error");
            }
        }
    }
}

impl AnswerSink for TracedSink {
    fn proposed(&self, commands: usize) {
        *self.stage.lock() = info_span!(
            target: TARGET, parent: &self.command, "raft.commit",
            seatgrid.entry_commands = commands as i64,
        );
    }

    fn answer(&self, tag: u32, answer: Answer) {
        self.finish(&answer);
        self.sink.answer(tag, answer);
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.finish(&answer);
        self.sink.answer_with_status(tag, answer, status);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_settings_name_their_key() {
        let parse = toml::from_str::<TracingOptions>;
        assert_eq!(parse("sample_ratio = 1").unwrap().sample_ratio, Some(1.0));
        assert!(parse("endpoint = 'http://collector:4317'").unwrap().endpoint.is_some());
        for (line, key) in [
            ("sample_ratio = 10", "tracing.sample_ratio"),
            ("sample_ratio = nan", "tracing.sample_ratio"),
            ("endpoint = 'collector:4317'", "tracing.endpoint"),
            ("endpoint = ''", "tracing.endpoint"),
        ] {
            assert!(parse(line).unwrap_err().message().contains(key), "{line}");
        }
    }
}
