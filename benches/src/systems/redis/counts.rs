//! Redis as a cache of free places, with one key for each ride of each trip.

use std::io;

use futures::future::BoxFuture;
use tokio::sync::Mutex;

use super::Redis;
use super::wire::{Wire, put_digits, write_length, write_number, write_word};
use crate::enquiries::trial::LEGS;
use crate::enquiries::{Miss, Ride, Target};

/// A connection for each caller.
pub(crate) struct Counts {
    wires: Vec<Mutex<Wire>>,
    /// The command for one key. `MGET` reads several.
    command: &'static [u8],
}

fn write_key(out: &mut Vec<u8>, key: &mut Vec<u8>, ride: Ride) {
    key.clear();
    for number in [ride.trip, ride.from.into(), ride.to.into()] {
        key.push(b':');
        put_digits(number, key);
    }
    write_word(out, key);
}

impl Redis {
    pub(crate) async fn fill_counts(&self, trips: u32, seats: u32) -> io::Result<()> {
        let mut wire = Wire::connect(self.group.primary()).await?;
        let key = &mut Vec::new();
        for trip in 0..trips as usize {
            let rides_from = |from: u16| (from + 1..=LEGS).map(move |to| Ride { trip, from, to });
            let rides = Vec::from_iter((0..LEGS).flat_map(rides_from));
            write_length(&mut wire.out, b'*', 1 + 2 * rides.len());
            write_word(&mut wire.out, b"MSET");
            for ride in rides {
                write_key(&mut wire.out, key, ride);
                write_number(&mut wire.out, seats);
            }
            wire.reply().await?;
        }
        Ok(())
    }

    pub(crate) async fn count_readers(&self, callers: usize) -> io::Result<Counts> {
        self.counts(callers, b"GET").await
    }

    pub(crate) async fn count_writers(&self, callers: usize) -> io::Result<Counts> {
        self.counts(callers, b"DECR").await
    }

    async fn counts(&self, callers: usize, command: &'static [u8]) -> io::Result<Counts> {
        let mut wires = Vec::new();
        for _ in 0..callers {
            wires.push(Mutex::new(Wire::connect(self.group.primary()).await?));
        }
        Ok(Counts { wires, command })
    }
}

impl Counts {
    async fn send(&self, caller: usize, rides: &[Ride]) -> io::Result<()> {
        let mut wire = self.wires[caller].lock().await;
        let key = &mut Vec::new();
        write_length(&mut wire.out, b'*', 1 + rides.len());
        write_word(&mut wire.out, if rides.len() == 1 { self.command } else { b"MGET" });
        for &ride in rides {
            write_key(&mut wire.out, key, ride);
        }
        for _ in rides {
            wire.reply().await?.parse::<i64>().map_err(io::Error::other)?;
        }
        Ok(())
    }
}

impl Target for Counts {
    fn call(&self, caller: usize, rides: Vec<Ride>) -> BoxFuture<'_, Vec<Miss>> {
        Box::pin(async move {
            match self.send(caller, &rides).await {
                Ok(()) => Vec::new(),
                Err(_) => vec![Miss::Failed("ERROR"); rides.len()],
            }
        })
    }
}
