//! `seatgrid feed` and `trip show --as-of`.

use node::StartOptions;
use testkit::until;

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn a_group_commits_only_what_was_printed() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 1A --id #1
        confirm t #1
        trip archive t --force
        feed tail --no-follow | 0 | opened | confirmed 1A | archived 1A
        feed tail --no-follow --prefix u | 0 | !opened",
    );
    let (reader, closed) = std::io::pipe().unwrap();
    drop(reader);
    assert!(operator.command("feed tail --group g").stdout(closed).status().unwrap().success());
    operator.script(
        r##"feed tail --group g --limit 2 | 0 | opened | held | !confirmed
        feed groups -o json | 0 | "offset":2,"lag":3
        feed tail --group g --no-follow | 0 | confirmed | !held
        feed tail --group g --no-follow | 0 | !archived
        feed reset g --to oldest
        feed tail --group g --limit 1 | 0 | opened
        feed reset g --shard 9 --to end | 2 | there is no shard 9
        feed reset g --shard 0 --offset 99 | 2 | the feed ends
        feed tail --group a/b | 2 | letters
        feed delete g
        feed delete g | 3"##,
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trip_is_shown_as_it_was() {
    let operator = Operator::start().await;
    operator.script(
        "trip open t --layout coach-50.json
        hold t 1A --id #1",
    );
    let held_at = operator.json("lookup t #1")[0]["granted_at_ms"].as_i64().unwrap();
    let held_at = jiff::Timestamp::from_millisecond(held_at).unwrap();
    until("the clock has advanced", async || jiff::Timestamp::now() > held_at).await;
    operator.script(&format!(
        "trip cancel t
        trip show t --as-of {held_at} | 0 | sale open | all 50 49 1
        trip show t --as-of 2090-01-01T00:00Z | 2 | in the future"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_cursor_is_reported_until_the_group_is_reset() {
    let mut options = StartOptions::default();
    options.retention.feed_mib = 0;
    let operator = Operator::with_options(options).await;
    operator.script(
        "feed reset g --to oldest
        trip open t --layout coach-50.json",
    );
    until("the change is dropped", async || operator.text("feed groups", 0).contains("expired"))
        .await;
    operator.script(
        r##"feed tail --group g --no-follow | 4 | seatgrid feed reset
        feed tail --group g --no-follow -o json | 4 | CURSOR_EXPIRED | "first_offset":1
        trip show t --as-of 2020-01-01T00:00Z | 4 | retention
        feed reset g --to oldest
        feed tail --group g --no-follow"##,
    );
}
