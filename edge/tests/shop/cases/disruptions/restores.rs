//! A restore of a trip takes a displacement back, or brings it back.

use anyhow::Result;

use super::{Coach, vehicle};
use crate::app::run;
use crate::app::trip_backup::TripBackup;

#[test]
fn a_restore_to_the_larger_vehicle_seats_everybody_and_refunds_nobody() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let party = coach.sell(&["1A", "1B", "2A"]).await?;
        let single = coach.sell(&["2B"]).await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        coach.swap(vehicle(0, 1, 0)).await?;
        backup.restore().await?;
        app.settle().await?;
        coach.check(&[&party, &single]).await?;
        coach.arrive().await?;
        for sold in [&party, &single] {
            assert_eq!((sold.current().await?.disruption, sold.refunded().await?), (None, 0));
        }
        Ok(())
    })
}

#[test]
fn a_restore_keeps_the_tickets_of_displaced_passengers() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let party = coach.sell(&["1A", "1B", "2A"]).await?;
        let single = coach.sell(&["2B"]).await?;
        coach.swap(vehicle(0, 1, 0)).await?;
        let backup = TripBackup::take(app, &coach.show.trip_id).await?;
        coach.swap(vehicle(0, 3, 0)).await?;
        backup.restore().await?;
        app.settle().await?;
        coach.check(&[&party, &single]).await?;
        assert_eq!(coach.displaced_passengers().await?.len(), 2);
        assert_eq!((party.refunded().await?, single.refunded().await?), (0, 0));
        Ok(())
    })
}
