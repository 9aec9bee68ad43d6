//! The null server grants every request exactly once.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use seatgrid_benches::lane::{Answer, Lane as _};
use seatgrid_benches::load_driver::LoadDriver;
use seatgrid_benches::systems::Missing;
use seatgrid_benches::systems::null::{Null, NullLane, serve};
use seatgrid_benches::workload::{SeatRequest, Workload};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

async fn served() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(serve(listener));
    address
}

#[tokio::test]
async fn every_request_is_granted() {
    let address = served().await;
    let workload = Workload { trips: 200, ..Workload::spread(1) };
    let driver = LoadDriver::closed(workload, 16, Duration::from_secs(20));
    let driver = LoadDriver { warmup: Duration::ZERO, ..driver };
    for _ in 0..2 {
        let lanes = [NullLane::connect(address), NullLane::connect(address)];
        let lanes = futures::future::try_join_all(lanes).await.unwrap();
        let measured = driver.run(lanes).await.unwrap();
        let answers = (measured.held, measured.taken, measured.failed);
        assert_eq!(answers, (workload.capacity(), 0, 0));
    }
}

#[tokio::test]
async fn every_answer_carries_its_token() {
    let mut lane = NullLane::connect(served().await).await.unwrap();
    // More than the server reads at a time: some requests come in two parts.
    let tokens: Vec<u32> = (0..5_000).rev().collect();
    for token in &tokens {
        lane.ask(
            &SeatRequest { trip: 1, first: 2, count: 3, buyer: 4, ..SeatRequest::default() },
            *token,
        );
    }
    let mut answers = Vec::new();
    while answers.len() < tokens.len() {
        lane.answers(&mut answers).await.unwrap();
    }
    let expected: Vec<_> = tokens.into_iter().map(|token| (token, Answer::Held)).collect();
    assert_eq!(answers, expected);
}

#[tokio::test]
async fn an_oversized_or_tokenless_message_closes_the_connection() {
    let address = served().await;
    for message in [u32::MAX.to_le_bytes(), 0_u32.to_le_bytes()] {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(&message).await.unwrap();
        assert_eq!(stream.read(&mut [0]).await.unwrap(), 0, "the connection ends");
    }
}

#[tokio::test]
async fn a_server_that_fails_to_start_is_reported() {
    let started = Null::start(Path::new("/bin/false")).await;
    assert!(matches!(started, Err(Missing::NotStarted { .. })), "{started:?}");
}
