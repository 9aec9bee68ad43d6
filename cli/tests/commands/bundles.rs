//! Bundles and seasons, through the command line and the SDK.

use client_sdk::ids::TripId;
use client_sdk::pb::{AddSeasonTripRequest, Code, HoldState};
use client_sdk::{Hold, HoldBundle, ReleaseBundle, new_hold_id};

use crate::operator::Operator;

#[tokio::test(flavor = "multi_thread")]
async fn bundles_and_season_tickets_get_all_their_trips_or_none() {
    let operator = Operator::start().await;
    operator.script(
        "trip open a --layout coach-50.json --stops A,B,C
        trip open b --layout coach-50.json
        hold a 1A
        bundle hold --trips a,b 1A | 4 | trip a:
        holds b | 0 | !1A
        bundle hold --trips a,a 3A | 2 | named twice
        bundle hold --trips a,b 3A --seats-on c=1A | 2 | not in --trips
        bundle hold --trips a,b 3A --seats-on b=4A,4B --legs-on a=1..2 --id #1 | 0 | a held 3A 1..2
        bundle hold --trips a,b 3A --seats-on b=4A,4B --legs-on a=1..2 --id #1 | 0 | replayed
        bundle hold --trips a,b 5A --id #1 | 4 | a retry must repeat
        lookup a #1 | 0 | part of a bundle with lead trip b
        bundle extend a #1 --ttl 20m | 0 | state held
        bundle pay b #1 | 0 | state paying
        bundle confirm a #1 | 0 | a confirmed 3A | b confirmed 4A 4B
        bundle confirm b #1 | 0 | state confirmed
        bundle release a #1 | 4 | cancel it instead
        bundle cancel a #1 | 0 | state cancelled
        bundle confirm a #1 | 4 | has been cancelled
        bundle show a #9 | 3 | `seatgrid bundle hold` printed
        season set s --trips a,b
        season list | 0 | s a,b
        season show s --seats | 0 | Standard 50 49 | free seats 1B 1C
        season hold s 1A | 4 | trip a:
        season hold s --best 2 --id #2 | 0 | a held | b held | !1A
        season hold s --best 2 --id #2 | 0 | replayed
        bundle confirm a #2
        cancel a #2
        bundle show b #2 | 0 | state confirmed | a cancelled | b confirmed
        season show s | 0 | Standard 50 47
        season show s --trips a | 0 | counted a | Standard 50 49
        trip open c --layout coach-50.json
        season set s --trips b,c
        season hold s 8A --id #3
        trip cancel c
        bundle confirm b #3 | 4 | trip c was cancelled | seatgrid bundle show b
        season hold s 8B | 4 | --trips to leave out c
        season delete s
        season show s | 3 | season list",
    );

    let client = &operator.client;
    let id = new_hold_id();
    let trips = ["a", "b"].map(|trip| TripId::new(trip).unwrap());
    let request = || HoldBundle::new(trips.iter().map(|trip| Hold::seats(trip, ["9A"]))).id(id);
    assert_eq!(client.hold_bundle(request()).await.unwrap().lead_trip_id, "b");
    assert!(client.send(request()).await.unwrap().replayed);
    let released = client.release_bundle(ReleaseBundle::new(&trips[0], id)).await.unwrap();
    assert_eq!(released.state(), HoldState::Released);
    let error = client.hold_bundle(request()).await.unwrap_err();
    assert_eq!(error.code(), Code::HoldReleased);
    assert!(error.refusal().unwrap().superseded);
}

#[tokio::test(flavor = "multi_thread")]
async fn season_tickets_gain_a_date_and_outlive_their_first() {
    let operator = Operator::start().await;
    operator.script(
        "trip open game-9 --layout coach-50.json
        trip open game-10 --layout coach-50.json
        trip open playoff --layout coach-50.json
        season set s --trips game-9,game-10
        season hold s 1A --buyer ann --id #1
        bundle confirm game-9 #1
        season hold s 2A --buyer cat --id #2
        bundle confirm game-9 #2
        hold playoff 2A --id #3
        sale freeze playoff
        season add s missing | 3
        trip open off --layout coach-50.json
        trip cancel off
        season add s off | 4 | was cancelled
        season add s playoff | 1 | 1 ticket(s) have places | cat | !ann
        season hold s 1A --buyer ann --id #1 | 0 | replayed
        season hold s 5A | 4 | leave out playoff
        release playoff #3
        trip delete game-9 --force
        season add s playoff | 0 | 2 ticket(s) have places
        sale thaw playoff
        hold playoff 1A | 4
        bundle show game-10 #1 | 0 | game-9 missing | playoff confirmed 1A | ann
        transfer game-10 #1 --to bob
        bundle cancel playoff #1 | 0 | game-10 confirmed | bob | playoff cancelled
        bundle upgrade | 0 | 2 of 2",
    );

    let name = "s".to_owned();
    let trip_id = "playoff".to_owned();
    let mut request = AddSeasonTripRequest { name, trip_id, page_size: 1, ..Default::default() };
    for (served, is_last) in [(0, false), (1, true)] {
        let page = operator.client.add_season_trip_page(request.clone()).await.unwrap();
        assert_eq!((page.served, page.next_page_token.is_empty()), (served, is_last));
        request.page_token = page.next_page_token;
    }
    operator.script(
        "trip delete game-10 --force
        season add s playoff | 4 | archived or deleted",
    );
}
