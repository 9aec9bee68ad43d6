//! Keeps a reply charged until the connection has sent it.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{BufMut as _, Bytes};
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _};
use http_body::Frame;
use parking_lot::Mutex;
use prost::Message;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Response};

use super::request::HEADER_BYTES;
use super::{Charge, MAX_UNCOUNTED_BYTES};

/// Messages that are ready together share a frame until it has this size.
const FRAME_BYTES: usize = 8 << 10;

type Polled = Poll<Option<Result<Frame<Bytes>, Status>>>;

/// The body of a response. Its first frame takes over the charge of the call.
pub(super) struct ChargedBody {
    /// `None` after a frame was shed.
    body: Option<Body>,
    call: Charge,
    is_first: bool,
    /// Only a read can be refused once it has run.
    may_shed: bool,
}

impl ChargedBody {
    pub(super) fn new(body: Body, call: Charge, may_shed: bool) -> Self {
        Self { body: Some(body), call, is_first: true, may_shed }
    }

    fn charge(&mut self, data: Bytes) -> Result<Bytes, Status> {
        let is_first = std::mem::take(&mut self.is_first);
        if !is_first && data.len() <= MAX_UNCOUNTED_BYTES {
            return Ok(data);
        }
        let charge = if is_first { self.call.clone() } else { self.call.another() };
        match charge.set(data.len()) {
            Err(full) if self.may_shed => Err(full.into_status()),
            _ if data.len() <= MAX_UNCOUNTED_BYTES => Ok(data),
            _ => {
                if is_first {
                    // A stream must not keep the charge of a frame that has been sent.
                    self.call = charge.another();
                }
                Ok(Bytes::from_owner(ChargedFrame { data, _charge: charge }))
            }
        }
    }
}

impl http_body::Body for ChargedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled {
        let Some(body) = &mut self.body else { return Poll::Ready(None) };
        let data = match ready!(Pin::new(body).poll_frame(cx)?).map(Frame::into_data) {
            Some(Ok(data)) => data,
            other => return Poll::Ready(other.and_then(Result::err).map(Ok)),
        };
        Poll::Ready(Some(self.charge(data).map(Frame::data).or_else(|status| {
            self.body = None;
            trailers(&status)
        })))
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(Body::is_end_stream)
    }
}

struct ChargedFrame {
    data: Bytes,
    _charge: Charge,
}

impl AsRef<[u8]> for ChargedFrame {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}

fn trailers(status: &Status) -> Result<Frame<Bytes>, Status> {
    let mut trailers = HeaderMap::new();
    status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))
}

/// The body that [`own_encoding`] gives a response.
#[derive(Clone)]
struct OwnBody(Arc<Mutex<Option<Body>>>);

/// The response of a long stream that can have a large message. tonic's encoder would keep the
/// memory of the largest one until the stream ends.
pub(crate) fn stream_response<M: Message + 'static>(
    messages: BoxStream<'static, Result<M, Status>>,
) -> tonic::Response<BoxStream<'static, Result<M, Status>>> {
    let body = Body::new(Encoded { messages: Some(messages), end: None });
    let mut response = tonic::Response::new(stream::empty().boxed());
    response.extensions_mut().insert(OwnBody(Arc::new(Mutex::new(Some(body)))));
    response
}

/// Completes a [`stream_response`]. It must come before any layer that wraps the body.
pub(crate) fn own_encoding(mut response: Response<Body>) -> Response<Body> {
    if let Some(body) = response.extensions_mut().remove::<OwnBody>()
        && let Some(body) = body.0.lock().take()
    {
        *response.body_mut() = body;
    }
    response
}

/// Encodes each frame into a buffer of its own.
struct Encoded<M> {
    /// `None` once they have ended.
    messages: Option<BoxStream<'static, Result<M, Status>>>,
    /// The status that follows the last frame.
    end: Option<Status>,
}

impl<M: Message> http_body::Body for Encoded<M> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled {
        let mut frame = Vec::new();
        while frame.len() < FRAME_BYTES
            && let Some(messages) = &mut self.messages
            && let Poll::Ready(next) = Pin::new(messages).poll_next(cx)
        {
            match next.unwrap_or_else(|| Err(Status::ok(""))) {
                Ok(message) => {
                    let length = message.encoded_len();
                    frame.reserve(HEADER_BYTES + length);
                    frame.put_u8(0);
                    frame.put_u32(length as u32);
                    message.encode(&mut frame).expect("the buffer grows on demand");
                }
                Err(status) => {
                    self.messages = None;
                    self.end = Some(status);
                }
            }
        }
        if !frame.is_empty() {
            return Poll::Ready(Some(Ok(Frame::data(frame.into()))));
        }
        if self.messages.is_some() {
            return Poll::Pending;
        }
        Poll::Ready(self.end.take().map(|status| trailers(&status)))
    }
}
