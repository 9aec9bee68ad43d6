//! Reads a request message by message, and charges each from its header on.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use futures::{FutureExt as _, Stream};
use http_body::{Body as _, Frame};
use proto::limits::MAX_REQUEST_BYTES;
use proto::methods::Method;
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codec::{CompressionEncoding, DecodeBuf, Decoder};
use tonic::{Status, Streaming};

use super::{COPIES_OF_LISTS, COPIES_OF_MESSAGE, Charge, MAX_CHARGE_BYTES, MAX_ORDINARY_BYTES};

/// The header of a gRPC message: a compression flag and a length.
pub(super) const HEADER_BYTES: usize = 5;

/// The SDKs' messages of small commands stay below this. A pipeline reads one at a time.
const MAX_UNCOUNTED_PIPELINE_BYTES: usize = 512 << 10;

/// The messages of a request, each uncompressed and with its header.
pub(crate) struct Messages {
    body: Body,
    /// `None` for health and reflection.
    method: Option<Method>,
    encoding: Option<CompressionEncoding>,
    call: Charge,
    /// The rest of the last frame.
    unread: Bytes,
    /// The beginning of a message that spans frames.
    partial: BytesMut,
    /// The size of that message with its header, and its charge, once its header has arrived.
    admitted: Option<(usize, Charge)>,
    is_first: bool,
}

impl Messages {
    pub(super) fn new(body: Body, method: Option<Method>, is_gzip: bool, call: Charge) -> Self {
        Self {
            body,
            method,
            encoding: is_gzip.then_some(CompressionEncoding::Gzip),
            call,
            unread: Bytes::new(),
            partial: BytesMut::new(),
            admitted: None,
            is_first: true,
        }
    }

    fn is_pipeline(&self) -> bool {
        self.method == Some(Method::Pipeline)
    }

    fn max_bytes(&self) -> usize {
        self.method.map_or(MAX_REQUEST_BYTES, Method::max_request_bytes)
    }

    /// Takes the next message from the frames so far, if they have all of it.
    fn take_message(&mut self) -> Result<Option<Bytes>, Status> {
        if self.admitted.is_none() {
            let Some(mut header) = self.peek_header() else { return Ok(None) };
            header.advance(1);
            let length = header.get_u32() as usize;
            let charge = self.admit(length).map_err(Problem::into_status)?;
            self.admitted = Some((HEADER_BYTES + length, charge));
        }
        let size = self.admitted.as_ref().map_or(0, |(size, _)| *size);
        let message = if self.partial.is_empty() && self.unread.len() >= size {
            self.unread.split_to(size)
        } else {
            self.partial.reserve(size - self.partial.len());
            if !self.gather(size) {
                return Ok(None);
            }
            std::mem::take(&mut self.partial).freeze()
        };
        // A pipeline's commands are charged one by one, as soon as this returns.
        self.admitted = None;
        self.finish(message).map(Some)
    }

    fn peek_header(&mut self) -> Option<Bytes> {
        if self.partial.is_empty() && self.unread.len() >= HEADER_BYTES {
            return Some(self.unread.slice(..HEADER_BYTES));
        }
        self.gather(HEADER_BYTES).then(|| Bytes::copy_from_slice(&self.partial))
    }

    /// Moves unread bytes to the partial message. Returns whether that now has `size` bytes.
    fn gather(&mut self, size: usize) -> bool {
        let count = self.unread.len().min(size - self.partial.len());
        self.partial.extend_from_slice(&self.unread.split_to(count));
        self.partial.len() == size
    }

    /// Charges a message of which only the length is known.
    fn admit(&mut self, length: usize) -> Result<Charge, Problem> {
        if length > self.max_bytes() {
            let message = format!("the request exceeds the limit of {} bytes", self.max_bytes());
            return Err(Problem::new(Code::TooLarge, message));
        }
        if self.is_pipeline() {
            if length <= MAX_UNCOUNTED_PIPELINE_BYTES {
                return Ok(self.call.clone());
            }
            let charge = self.call.another();
            return charge.add(length * COPIES_OF_MESSAGE).map(|()| charge);
        }
        let total = self.call.bytes() + length * COPIES_OF_MESSAGE;
        // Uploads that grew step by step would fill the budget together, and none could finish.
        let is_large_upload = !self.is_first && total > MAX_ORDINARY_BYTES;
        self.is_first = false;
        self.call.set(if is_large_upload { total.max(MAX_CHARGE_BYTES) } else { total })?;
        Ok(self.call.clone())
    }

    /// Decompresses a whole message, and charges what its header did not tell.
    fn finish(&self, received: Bytes) -> Result<Bytes, Status> {
        let received_bytes = received.len();
        let message = if received[0] == 0 { received } else { self.decompress(received)? };
        if !self.is_pipeline() {
            let content = &message[HEADER_BYTES..];
            let lists = self.method.map_or(0, |it| it.request_shape().list_bytes(content));
            let growth = message.len().saturating_sub(received_bytes);
            let added = self.call.add(growth * COPIES_OF_MESSAGE + lists * COPIES_OF_LISTS);
            added.map_err(Problem::into_status)?;
        }
        Ok(message)
    }

    /// tonic also reports an invalid flag, and a message that expands beyond the limit.
    fn decompress(&self, message: Bytes) -> Result<Bytes, Status> {
        let body = axum::body::Body::from(message);
        let limit = Some(self.max_bytes());
        let mut one = Streaming::new_request(Undecoded, body, self.encoding, limit);
        let content = one.message().now_or_never().transpose()?.flatten().ok_or_else(cut_short)?;
        let mut plain = BytesMut::with_capacity(HEADER_BYTES + content.len());
        plain.put_u8(0);
        plain.put_u32(content.len() as u32);
        plain.put(content);
        Ok(plain.freeze())
    }
}

fn cut_short() -> Status {
    Problem::new(Code::InvalidArgument, "malformed request: it ends within a message").into_status()
}

impl Stream for Messages {
    type Item = Result<Bytes, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(message) = self.take_message()? {
                return Poll::Ready(Some(Ok(message)));
            }
            // An empty rest would keep the connection's buffer from being reused.
            self.unread = Bytes::new();
            match ready!(Pin::new(&mut self.body).poll_frame(cx)?) {
                Some(frame) => self.unread = frame.into_data().unwrap_or_default(),
                None if self.partial.is_empty() => return Poll::Ready(None),
                None => {
                    self.partial.clear();
                    self.admitted = None;
                    return Poll::Ready(Some(Err(cut_short())));
                }
            }
        }
    }
}

impl http_body::Body for Messages {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.poll_next(cx).map_ok(Frame::data)
    }
}

/// Leaves a message encoded.
pub(crate) struct Undecoded;

impl Decoder for Undecoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(bytes.copy_to_bytes(bytes.remaining())))
    }
}
