//! Gives every call on the client port its charge, and meters its request and its response.

use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Buf as _;
use futures::future::BoxFuture;
use futures::{Stream, StreamExt as _};
use parking_lot::Mutex;
use proto::codec::Readable as _;
use proto::methods::{Class, Method};
use proto::pb::Problem;
use proto::pipeline::Commands;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::Service;

use super::CallMemory;
use super::request::{HEADER_BYTES, Messages};
use super::response::ChargedBody;

/// Must wrap every layer that reads a request. No message is read or charged before they ask for
/// it.
#[derive(Clone)]
pub(crate) struct CallMemoryLayer<S> {
    pub(crate) inner: S,
    pub(crate) memory: CallMemory,
}

/// A request extension with the messages of a pipeline. tonic's decoder would keep the memory of
/// the largest one until the stream ends.
#[derive(Clone)]
pub(crate) struct PipelineMessages(Arc<Mutex<Option<Messages>>>);

impl PipelineMessages {
    /// `None` if they have been taken.
    pub(crate) fn take(&self) -> Option<impl Stream<Item = Result<Commands, Status>> + use<>> {
        let messages = self.0.lock().take()?;
        Some(messages.map(|message| {
            let mut message = message?;
            message.advance(HEADER_BYTES);
            Commands::read(&mut message).map_err(Problem::into_status)
        }))
    }
}

impl<S> Service<Request<Body>> for CallMemoryLayer<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<Body>, S::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let method = Method::of_path(request.uri().path());
        let is_gzip = request.headers().get("grpc-encoding").is_some_and(|name| name == "gzip");
        let charge = self.memory.charge();
        let body = std::mem::take(request.body_mut());
        let messages = Messages::new(body, method, is_gzip, charge.clone());
        if method == Some(Method::Pipeline) {
            request.extensions_mut().insert(PipelineMessages(Arc::new(Mutex::new(Some(messages)))));
        } else {
            *request.body_mut() = Body::new(messages);
        }
        let response = charge.clone().scope(self.inner.call(request));
        Box::pin(async move {
            let response = response.await?;
            let may_shed = match method {
                // Each has one frame of a bounded size in flight, and cannot resume where it was.
                Some(Method::Pipeline | Method::ExportShard) | None => return Ok(response),
                Some(method) => method.class() == Class::Read,
            };
            Ok(response.map(|body| Body::new(ChargedBody::new(body, charge, may_shed))))
        })
    }
}
