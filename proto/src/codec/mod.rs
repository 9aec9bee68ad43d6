//! The server-side gRPC codec.
//!
//! It rejects malformed requests with INVALID_ARGUMENT, where tonic's codec would report INTERNAL,
//! and checks a request's decoded size before allocating. Clients report INTERNAL, since a
//! malformed response really is a server bug.

pub mod shape;
pub(crate) mod unary;

use std::error::Error;
use std::marker::PhantomData;

use prost::Message;
use prost::bytes::{Buf, BufMut as _};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

use crate::codec::shape::Shaped;
use crate::pb::{PipelineRequest, Problem};
use crate::pipeline::{Commands, Replies};

/// The prefix of prost's decode errors, before the field path.
const PREAMBLE: &str = "failed to decode Protobuf message: ";

/// A request that [`ServerCodec`] can decode.
pub trait Readable: Sized + Send + 'static {
    /// Decodes a request from a contiguous buffer.
    ///
    /// # Errors
    /// Fails if the request is malformed or its repeated fields exceed the memory limit.
    fn read(bytes: &mut impl Buf) -> Result<Self, Problem>;
}

/// A response that [`ServerCodec`] can encode.
pub trait Writable: Send + 'static {
    /// Appends the encoded response.
    fn write(&self, into: &mut EncodeBuf<'_>);
}

impl<Request: Message + Default + Shaped + 'static> Readable for Request {
    fn read(bytes: &mut impl Buf) -> Result<Self, Problem> {
        read(bytes)
    }
}

impl<Response: Message + 'static> Writable for Response {
    fn write(&self, into: &mut EncodeBuf<'_>) {
        self.encode(into).expect("the buffer grows on demand");
    }
}

/// Commands are decoded lazily, so a malformed one is reported only when it is reached.
impl Readable for Commands {
    fn read(bytes: &mut impl Buf) -> Result<Self, Problem> {
        check::<PipelineRequest>(bytes)?;
        Ok(bytes.copy_to_bytes(bytes.remaining()).into())
    }
}

impl Writable for Replies {
    fn write(&self, into: &mut EncodeBuf<'_>) {
        into.put_slice(self.as_bytes());
    }
}

/// The codec used by all generated servers.
#[derive(Clone, Debug)]
pub struct ServerCodec<Response, Request>(PhantomData<(Response, Request)>);

/// The decoder of [`ServerCodec`].
#[derive(Clone, Debug)]
pub struct RequestDecoder<Request>(PhantomData<Request>);

/// The encoder of [`ServerCodec`].
#[derive(Clone, Debug)]
pub struct ResponseEncoder<Response>(PhantomData<Response>);

impl<Response, Request> Default for ServerCodec<Response, Request> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<Response, Request> Codec for ServerCodec<Response, Request>
where
    Response: Writable,
    Request: Readable,
{
    type Encode = Response;
    type Decode = Request;
    type Encoder = ResponseEncoder<Response>;
    type Decoder = RequestDecoder<Request>;

    fn encoder(&mut self) -> Self::Encoder {
        ResponseEncoder(PhantomData)
    }

    fn decoder(&mut self) -> Self::Decoder {
        RequestDecoder(PhantomData)
    }
}

impl<Response: Writable> Encoder for ResponseEncoder<Response> {
    type Item = Response;
    type Error = Status;

    fn encode(&mut self, response: Response, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        response.write(into);
        Ok(())
    }
}

impl<Request: Readable> Decoder for RequestDecoder<Request> {
    type Item = Request;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<Request>, Status> {
        Request::read(bytes).map(Some).map_err(Problem::into_status)
    }
}

/// Decodes a request.
///
/// # Errors
/// Fails if the request is malformed or its repeated fields exceed the memory limit.
///
/// # Panics
/// Panics if the buffer is not contiguous.
pub fn read<Request>(bytes: &mut impl Buf) -> Result<Request, Problem>
where
    Request: Message + Default + Shaped,
{
    check::<Request>(bytes)?;
    Request::decode(bytes).map_err(|error| unreadable(&error))
}

fn check<Request: Shaped>(bytes: &impl Buf) -> Result<(), Problem> {
    assert_eq!(bytes.chunk().len(), bytes.remaining(), "tonic buffers are contiguous");
    Request::SHAPE.check(bytes.chunk()).map_err(|error| unreadable(&error))
}

/// Converts a decode error into an `INVALID_ARGUMENT` problem.
pub fn unreadable(error: &dyn Error) -> Problem {
    let error = error.to_string();
    let why = error.strip_prefix(PREAMBLE).unwrap_or(&error);
    Problem::invalid(innermost_field(why), format!("malformed request: {why}"))
}

/// Extracts the field from a message such as `HoldRequest.trip_id: invalid string value`. prost
/// exposes the path only as text, innermost field first.
fn innermost_field(why: &str) -> &str {
    let path = why.split(": ").next().and_then(|path| path.split_once('.'));
    let is_name = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    path.filter(|(message, field)| is_name(message) && is_name(field)).map_or("", |(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::{Code, HoldRequest, PipelineRequest};

    /// Encodes a length-delimited field of fewer than 128 bytes.
    fn field(number: u8, content: &[u8]) -> Vec<u8> {
        [&[number << 3 | 2, content.len() as u8], content].concat()
    }

    fn refused<Request: Message + Default + Shaped>(mut bytes: &[u8]) -> Problem {
        read::<Request>(&mut bytes).err().unwrap()
    }

    #[test]
    fn invalid_utf8_is_rejected_with_the_field_name() {
        let hold = field(1, b"\xff\xfe");
        let problem = refused::<HoldRequest>(&hold);
        assert_eq!((problem.code(), problem.field.as_str()), (Code::InvalidArgument, "trip_id"));
        assert_eq!(
            problem.message,
            "malformed request: HoldRequest.trip_id: invalid string value: data is not \
             UTF-8 encoded"
        );
        let nested = refused::<PipelineRequest>(&field(1, &field(2, &hold)));
        assert_eq!(nested.field, "trip_id", "{nested:?}");
    }

    #[test]
    fn size_check_preserves_decode_errors() {
        let padding = "x".repeat(crate::codec::shape::UNCOUNTED_BYTES);
        let hold = HoldRequest { buyer_id: padding, ..Default::default() };
        for (garbage, field) in
            [(&b"\x00"[..], ""), (b"\x22\x01\xff", "seats"), (b"\x22\x09", "seats")]
        {
            let large = refused::<HoldRequest>(&[&hold.encode_to_vec(), garbage].concat());
            assert_eq!(large, refused::<HoldRequest>(garbage));
            assert_eq!(large.field, field);
        }
    }

    #[test]
    fn garbage_names_no_field() {
        for garbage in [&b"\x00"[..], b"\x07", b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"] {
            let problem = refused::<HoldRequest>(garbage);
            assert_eq!((problem.code(), problem.field.as_str()), (Code::InvalidArgument, ""));
        }
    }
}
