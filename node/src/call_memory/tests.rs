//! Charges, and the bodies that carry them.

use std::pin::Pin;

use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, stream};
use http_body::Body as _;
use proto::methods::Method;
use tonic::Status;
use tonic::body::Body;

use super::request::Messages;
use super::response::ChargedBody;
use super::*;

const MIB: usize = 1 << 20;

fn charged(memory: &CallMemory, bytes: usize) -> Result<Charge, Code> {
    let charge = memory.charge();
    charge.add(bytes).map(|()| charge).map_err(|problem| problem.code())
}

fn fill(memory: &CallMemory, bytes: usize) -> Vec<Charge> {
    std::iter::from_fn(|| charged(memory, bytes).ok()).collect()
}

fn message(content: &[u8]) -> Vec<u8> {
    [&[0][..], &(content.len() as u32).to_be_bytes(), content].concat()
}

/// A body whose sender has not finished.
fn open_body(frames: Vec<Vec<u8>>) -> Body {
    let frames = stream::iter(frames).map(Ok::<_, Status>).chain(stream::pending());
    Body::new(axum::body::Body::from_stream(frames))
}

#[tokio::test(start_paused = true)]
async fn large_calls_leave_room_for_smaller_ones_and_the_largest_fits() {
    let memory = CallMemory::new(1, 16 * MIB);
    let large = fill(&memory, 1 << 30);
    assert_eq!((large.len(), memory.used_bytes()), (2, 12 * MIB));
    let ordinary = fill(&memory, MIB);
    assert_eq!((ordinary.len(), memory.used_bytes()), (4, 16 * MIB));
    assert!(charged(&memory, MAX_UNCOUNTED_BYTES).is_ok());

    drop((large, ordinary));
    assert_eq!((memory.used_bytes(), memory.shed_calls()), (0, 2));
    assert_eq!(memory.resource_use().used, memory.resource_use().limit);
    tokio::time::advance(REPORT_FOR).await;
    assert_eq!(memory.resource_use().used, 0);
}

#[test]
fn a_tenant_has_one_call_above_its_share_and_that_call_can_grow() {
    let memory = CallMemory::new(1, 16 * MIB);
    let first = memory.charge();
    first.set_tenant("acme");
    for bytes in [MIB / 2, 2 * MIB, 100 * MIB] {
        first.add(bytes).unwrap();
    }
    assert_eq!(memory.used_bytes(), 6 * MIB);
    assert!(first.another().add(2 * MIB).is_err());
    assert!(first.another().add(MIB).is_ok() && charged(&memory, 2 * MIB).is_ok());
}

#[test]
fn messages_are_read_however_the_frames_cut_them() {
    let sent = [message(b""), message(b"one"), message(&[7; 40])];
    for size in 1..=sent.concat().len() {
        let body = open_body(sent.concat().chunks(size).map(<[u8]>::to_vec).collect());
        let mut messages = Messages::new(body, None, false, CallMemory::new(1, MIB).charge());
        let read = std::iter::from_fn(|| messages.next().now_or_never().flatten());
        assert_eq!(Vec::from_iter(read.map(|it| it.unwrap().to_vec())), sent, "{size}");
    }
}

#[test]
fn a_request_is_charged_or_refused_when_its_header_arrives() {
    let memory = CallMemory::new(1, 16 * MIB);
    let begin = |method| {
        let body = open_body(vec![message(&[0; MIB])[..9].to_vec()]);
        let mut messages = Messages::new(body, Some(method), false, memory.charge());
        let refusal = messages.next().now_or_never().flatten().and_then(Result::err);
        (messages, refusal.map(|status| Problem::from_status(&status).code()))
    };
    let admitted = [Method::OpenTrip, Method::Pipeline].map(begin);
    assert!(admitted.iter().all(|(_, refusal)| refusal.is_none()));
    assert_eq!(begin(Method::OpenTrip).1, Some(Code::Overloaded));
    assert_eq!(begin(Method::Pipeline).1, Some(Code::Overloaded));
    drop(admitted);
    assert_eq!(memory.used_bytes(), 0);
}

#[test]
fn a_reply_is_charged_until_it_is_sent_and_only_a_read_is_shed() {
    let memory = CallMemory::new(1, 16 * MIB);
    let respond = |may_shed| {
        let mut body =
            ChargedBody::new(open_body(vec![vec![0; 6 * MIB]]), memory.charge(), may_shed);
        let frame = std::future::poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).now_or_never();
        let frame: http_body::Frame<Bytes> = frame.unwrap().unwrap().unwrap();
        (body, frame)
    };
    let [(_open, first), (_also_open, second)] = [true; 2].map(respond);
    assert_eq!(memory.used_bytes(), 12 * MIB);
    let trailers = respond(true).1.into_trailers().unwrap();
    let status = Status::from_header_map(&trailers).unwrap();
    assert_eq!(Problem::from_status(&status).code(), Code::Overloaded);
    assert!(respond(false).1.is_data());
    drop((first, second));
    assert_eq!(memory.used_bytes(), 0);
}
