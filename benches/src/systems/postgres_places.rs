//! Enquiries on PostgreSQL: a row for every seat, with one bit for each leg that is taken.

use std::io;

use futures::future::BoxFuture;
use tokio_postgres::{Client, Statement};

use super::postgres::Postgres;
use crate::enquiries::{Miss, Ride, Target};

/// Returns a row for each ride.
const COUNT: &str = "\
    SELECT (SELECT count(*) FROM places WHERE trip = ride.trip AND taken & ride.legs = 0) \
    FROM unnest($1::int[], $2::int[]) AS ride(trip, legs)";

/// Books the first free seat of one ride, and returns a row if there was one.
const BOOK: &str = "\
    UPDATE places SET taken = taken | ($2::int[])[1] WHERE (trip, seat) = \
    (SELECT trip, seat FROM places WHERE trip = ($1::int[])[1] AND taken & ($2::int[])[1] = 0 \
     LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING seat";

/// A connection for each caller, with its prepared statement.
pub(crate) struct Places(Vec<(Client, Statement)>);

impl Postgres {
    pub(crate) async fn fill_places(&self, trips: u32, seats: u32) -> io::Result<()> {
        let client = self.connect().await?;
        let statements = format!(
            "CREATE TABLE places (trip int, seat int, taken int NOT NULL, PRIMARY KEY (trip, seat))
                 WITH (fillfactor = 90);
             INSERT INTO places SELECT trip, seat, 0
                 FROM generate_series(0, {trips} - 1) trip, generate_series(0, {seats} - 1) seat
                 ORDER BY trip, seat;"
        );
        // A multi-statement query is a transaction, in which VACUUM cannot run.
        for statement in [&statements, "VACUUM ANALYZE places"] {
            client.batch_execute(statement).await.map_err(io::Error::other)?;
        }
        Ok(())
    }

    pub(crate) async fn place_counters(&self, callers: usize) -> io::Result<Places> {
        self.places(callers, COUNT).await
    }

    pub(crate) async fn place_bookers(&self, callers: usize) -> io::Result<Places> {
        self.places(callers, BOOK).await
    }

    async fn places(&self, callers: usize, text: &str) -> io::Result<Places> {
        let mut sessions = Vec::new();
        for _ in 0..callers {
            let client = self.connect().await?;
            // Otherwise the server plans each call anew, because it cannot guess an array's length.
            let settings = "SET plan_cache_mode = force_generic_plan; SET jit = off";
            client.batch_execute(settings).await.map_err(io::Error::other)?;
            let statement = client.prepare(text).await.map_err(io::Error::other)?;
            sessions.push((client, statement));
        }
        Ok(Places(sessions))
    }
}

impl Target for Places {
    fn call(&self, caller: usize, rides: Vec<Ride>) -> BoxFuture<'_, Vec<Miss>> {
        let (client, statement) = &self.0[caller];
        let trips = Vec::from_iter(rides.iter().map(|ride| ride.trip as i32));
        let legs = Vec::from_iter(rides.iter().map(|ride| (1_i32 << ride.to) - (1 << ride.from)));
        Box::pin(async move {
            match client.query(statement, &[&trips, &legs]).await {
                Ok(rows) => vec![Miss::Refused("SOLD_OUT"); trips.len().saturating_sub(rows.len())],
                Err(_) => vec![Miss::Failed("ERROR"); trips.len()],
            }
        })
    }
}
