//! Sends the unary calls of the generated clients as bytes.
//!
//! tonic's call path is generic over both messages. Without this it is compiled once per method in
//! every crate that awaits the call.

use prost::Message;
use prost::bytes::{Buf as _, BufMut as _, Bytes};
use tonic::client::{Grpc, GrpcService};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::{Body, StdError};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

/// Replaces [`Grpc::unary`].
pub(crate) async fn call<T, In: Message, Out: Message + Default>(
    grpc: &mut Grpc<T>,
    request: Request<In>,
    path: PathAndQuery,
    _: ProstCodec<In, Out>,
) -> Result<Response<Out>, Status>
where
    T: GrpcService<tonic::body::Body>,
    T::ResponseBody: Body + Send + 'static,
    <T::ResponseBody as Body>::Error: Into<StdError>,
{
    let request = request.map(|message| message.encode_to_vec());
    let (metadata, bytes, extensions) = grpc.unary(request, path, Encoded).await?.into_parts();
    match Out::decode(bytes) {
        Ok(message) => Ok(Response::from_parts(metadata, message, extensions)),
        Err(error) => Err(Status::internal(error.to_string())),
    }
}

/// A codec for messages that are already encoded.
struct Encoded;

impl Codec for Encoded {
    type Encode = Vec<u8>;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
