//! Several members of staff save the same version of a form at once.

use anyhow::Result;
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::morning_trip;
use crate::app::org::Org;
use crate::app::run;

/// Sends a body for each of several numbers at once. Returns the number of the one that was saved.
async fn race(org: &Org, path: &str, body: impl Fn(u32) -> Value) -> Result<u32> {
    let numbers = [1, 2, 3, 4];
    let replies = try_join_all(numbers.map(|number| org.staff.put(path, body(number)))).await?;
    let mut saved = Vec::new();
    for (number, reply) in numbers.into_iter().zip(replies) {
        if reply.is_ok() {
            saved.push(number);
        } else {
            assert_eq!(reply.code(), "VERSION_MISMATCH", "{path}");
        }
    }
    assert_eq!(saved.len(), 1, "{path} has saved {saved:?}");
    Ok(saved[0])
}

#[test]
fn one_save_of_prices_channels_or_a_class_wins_and_the_others_conflict() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let read = async |path: &str| org.staff.get(path).await?.ok();

        let trip = show.console("");
        let version = read(&trip).await?["prices_version"].take();
        let prices = |n| json!({"prices": [{"amount": 3000 + n}], "if_prices_version": version});
        let saved = race(&org, &trip, prices).await?;
        let fares = read(&format!("shows/{}/fares", show.id)).await?;
        assert_eq!(fares[0]["prices"]["adult"], 3000 + saved);

        let channels = format!("operator/seat-maps/{}/channels", show.id);
        let version = read(&channels).await?["version"].take();
        let quota = |n| json!({"zone": "Standard", "quota": n, "if_version": version});
        let saved = race(&org, &format!("{channels}/agency"), quota).await?;
        assert_eq!(read(&channels).await?["channels"][0]["quota"], saved);

        let classes = format!("operator/seat-maps/{}/classes", show.id);
        let saver = format!("{classes}/saver");
        org.staff.put(&saver, json!({"amount": 900, "limit": 2})).await?.ok()?;
        let version = read(&classes).await?[0]["version"].take();
        let saved =
            race(&org, &saver, |n| json!({"amount": 900 + n, "if_version": version})).await?;
        assert_eq!(read(&classes).await?[0]["amount"], 900 + saved);
        Ok(())
    })
}
