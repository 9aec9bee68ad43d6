//! `HoldExchange` and swaps on their net effect, on trips of different shards and groups.

use proto::pb::bundle_part::Hold;
use proto::pb::{self, Code, HoldState, Problem};

use crate::bundles::on_bundle;
use crate::calls::{coach, id, names};
use crate::support::{Cluster, hold_request};

/// Replaces the booking `old` on one trip by seats on another.
pub(crate) fn exchange_of(
    new: u128,
    (old_trip, old): (&str, u128),
    (trip, seats): (&str, &[&str]),
) -> pb::HoldExchangeRequest {
    let seats = seats.iter().map(|&seat| seat.into()).collect();
    let hold = pb::HoldRequest { seats, ..hold_request(trip, new, "") };
    let trip_id = old_trip.to_owned();
    pb::HoldExchangeRequest {
        bundle_id: id(new),
        parts: vec![pb::BundlePart { hold: Some(Hold::Seats(hold)) }],
        replaces: vec![pb::ReplacedBooking { trip_id, hold_id: id(old), ..Default::default() }],
        ..Default::default()
    }
}

fn at_once(request: pb::HoldExchangeRequest) -> pb::HoldExchangeRequest {
    pb::HoldExchangeRequest { confirm: true, ..request }
}

fn link(trip: &str, hold: u128) -> Vec<pb::BookingLink> {
    vec![pb::BookingLink { trip_id: trip.into(), hold_id: id(hold) }]
}

impl Cluster {
    async fn book_seats(&self, trip: &str, hold: u128, seats: &[&str]) {
        let seats = seats.iter().map(|&seat| seat.into()).collect();
        let request = pb::HoldRequest { seats, ..hold_request(trip, hold, "") };
        rpc!(self, Inventory.hold, request).unwrap();
        self.confirm(trip, hold).await.unwrap();
    }

    async fn exchange(&self, request: &pb::HoldExchangeRequest) -> Result<pb::Bundle, Problem> {
        Ok(rpc!(self, Bundles.hold_exchange, *request)?.bundle.unwrap())
    }

    async fn look_up(&self, trip: &str, hold: u128) -> Result<pb::GetHoldResponse, Problem> {
        let request =
            pb::GetHoldRequest { trip_id: trip.into(), hold_id: id(hold), ..Default::default() };
        rpc!(self, Inventory.get_hold, request)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exchange_books_one_side() {
    let (cluster, trips) = Cluster::with_trips(8).await;
    moves_to_another_trip(&cluster, &trips[..2]).await;
    one_of_two_agents_wins(&cluster, &trips[2..5]).await;
    keeps_a_seat_on_the_same_trip(&cluster, &trips[5..6]).await;
    takes_a_blocked_seat(&cluster, &trips[5]).await;
    bad_requests_hold_nothing(&cluster, &trips[..2]).await;
    keeps_the_buyer_and_the_reference(&cluster, &trips[6..]).await;
    cluster.audit().await;
    cluster.stop().await;
}

async fn moves_to_another_trip(cluster: &Cluster, trips: &[String]) {
    let [new, old] = [&*trips[0], &trips[1]];
    cluster.book_seats(old, 1, &["1A", "1B"]).await;
    let held = cluster.exchange(&exchange_of(2, (old, 1), (new, &["2A"]))).await.unwrap();
    assert_eq!((held.state(), held.parts.len(), &*held.lead_trip_id), (HoldState::Held, 1, new));
    assert_eq!(held.replaces, link(old, 1));
    assert_eq!(cluster.taken(trips).await, [1, 2]);
    assert_eq!(cluster.look_up(old, 2).await.unwrap_err().code(), Code::UnknownHold);
    rpc!(cluster, Bundles.release_bundle, on_bundle!(ReleaseBundleRequest, new, 2)).unwrap();
    assert_eq!(cluster.taken(trips).await, [0, 2]);
    assert_eq!(cluster.look_up(old, 1).await.unwrap().exchange, None);

    let mut request = at_once(exchange_of(3, (old, 1), (new, &["2A"])));
    request.replaces[0].seats = names(&["1B"]);
    for node in 1..=3 {
        let reply = rpc!(cluster, Bundles.hold_exchange, request, [node]).unwrap();
        assert_eq!((reply.replayed, reply.superseded), (node > 1, false));
        assert_eq!(reply.bundle.unwrap().state(), HoldState::Confirmed);
    }
    assert_eq!(cluster.taken(trips).await, [1, 1]);
    let rest = cluster.look_up(old, 1).await.unwrap();
    assert_eq!(rest.seats, ["1A"]);
    assert_eq!(rest.exchange.unwrap().replaced_by, link(new, 3));
    assert_eq!(cluster.look_up(new, 3).await.unwrap().exchange.unwrap().replaces, link(old, 1));
    request.replaces[0].seats = names(&["1A"]);
    assert_eq!(cluster.exchange(&request).await.unwrap_err().code(), Code::IdReused);
}

async fn keeps_the_buyer_and_the_reference(cluster: &Cluster, trips: &[String]) {
    let [old, new] = [&*trips[0], &trips[1]];
    let seats = names(&["1A", "1B", "2A"]);
    let hold = pb::HoldRequest { seats, reference: "order-7".into(), ..hold_request(old, 70, "") };
    rpc!(cluster, Inventory.hold, hold).unwrap();
    cluster.confirm(old, 70).await.unwrap();
    let one_seat = |exchange: u128, seat: &str, [buyer, reference]: [&str; 2]| {
        let mut request = at_once(exchange_of(exchange, (old, 70), (new, &[seat])));
        request.replaces[0].seats = names(&[seat]);
        let Some(Hold::Seats(hold)) = &mut request.parts[0].hold else { unreachable!() };
        hold.buyer_id = buyer.into();
        hold.reference = reference.into();
        request
    };
    let owner = async |hold| {
        let booking = cluster.look_up(new, hold).await.unwrap();
        [booking.buyer_id, booking.reference]
    };
    cluster.exchange(&one_seat(71, "1A", ["", ""])).await.unwrap();
    assert_eq!(owner(71).await, ["buyer-70", "order-7"]);
    cluster.exchange(&one_seat(72, "1B", ["bea", ""])).await.unwrap();
    assert_eq!(owner(72).await, ["bea", "order-7"]);

    // A late retry would inherit another buyer.
    let transfer = pb::TransferRequest {
        trip_id: old.into(),
        command_id: id(73),
        hold_id: id(70),
        buyer_id: "cy".into(),
        ..Default::default()
    };
    rpc!(cluster, Management.transfer, transfer).unwrap();
    let retry = rpc!(cluster, Bundles.hold_exchange, one_seat(71, "1A", ["", ""])).unwrap();
    assert_eq!((retry.replayed, retry.superseded), (true, false));
    assert_eq!(owner(71).await, ["buyer-70", "order-7"]);
    for other in [["buyer-70", ""], ["", "order-8"]] {
        let reused = cluster.exchange(&one_seat(71, "1A", other)).await.unwrap_err();
        assert_eq!(reused.code(), Code::IdReused);
    }
    cluster.exchange(&one_seat(74, "2A", ["", "order-8"])).await.unwrap();
    assert_eq!(owner(74).await, ["cy", "order-8"]);
    assert_eq!(cluster.taken(trips).await, [0, 3]);

    let rules = pb::SaleRules { max_seats_per_buyer: 2, ..Default::default() };
    let open = pb::OpenTripRequest { rules: Some(rules), ..coach("limited") };
    rpc!(cluster, Inventory.open_trip, open).unwrap();
    let mut mistyped = exchange_of(75, (old, 79), ("limited", &["1A"]));
    let Some(Hold::Seats(hold)) = &mut mistyped.parts[0].hold else { unreachable!() };
    hold.buyer_id.clear();
    assert_eq!(cluster.exchange(&mistyped).await.unwrap_err().code(), Code::UnknownHold);
}

async fn one_of_two_agents_wins(cluster: &Cluster, trips: &[String]) {
    cluster.book_seats(&trips[0], 10, &["1A"]).await;
    let [first, second] = [(11, &trips[1]), (12, &trips[2])]
        .map(|(new, trip)| at_once(exchange_of(new, (&trips[0], 10), (trip, &["1A"]))));
    let (first, second) = tokio::join!(cluster.exchange(&first), cluster.exchange(&second));
    assert!(first.is_ok() != second.is_ok(), "{first:?} {second:?}");
    assert_eq!(cluster.taken(trips).await, [0, first.is_ok().into(), second.is_ok().into()]);
}

async fn keeps_a_seat_on_the_same_trip(cluster: &Cluster, trips: &[String]) {
    let trip = &*trips[0];
    cluster.book_seats(trip, 20, &["1A", "1B"]).await;
    let held = cluster.exchange(&exchange_of(21, (trip, 20), (trip, &["1B", "2A"]))).await.unwrap();
    let part = &held.parts[0];
    assert!(part.seats == ["1B", "2A"] && part.segments.is_empty() && !part.former_places);
    assert_eq!(cluster.taken(trips).await, [3]);
    assert_eq!(cluster.hold(trip, 22, "2A").await.unwrap_err().code(), Code::SeatTaken);
    assert_eq!(cluster.look_up(trip, 20).await.unwrap().seats, ["1A", "1B"]);

    let pay = on_bundle!(BeginBundlePaymentRequest, trip, 21);
    rpc!(cluster, Bundles.begin_bundle_payment, pay).unwrap();
    rpc!(cluster, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, trip, 21)).unwrap();
    assert_eq!(cluster.taken(trips).await, [2]);
    assert_eq!(cluster.look_up(trip, 20).await.unwrap().state(), HoldState::Cancelled);

    let swap = pb::SwapRequest {
        trip_id: trip.into(),
        hold_id: id(21),
        command_id: id(23),
        give: names(&["1B", "2A"]),
        take: names(&["1A", "1B"]),
        ..Default::default()
    };
    rpc!(cluster, Inventory.swap, swap).unwrap();
    assert_eq!(cluster.look_up(trip, 21).await.unwrap().seats, ["1A", "1B"]);
}

async fn takes_a_blocked_seat(cluster: &Cluster, trip: &str) {
    let block = pb::BlockRequest {
        trip_id: trip.into(),
        command_id: id(30),
        seats: names(&["2A", "2B"]),
        ..Default::default()
    };
    rpc!(cluster, Inventory.block, block).unwrap();
    let request = |new| at_once(exchange_of(new, (trip, 21), (trip, &["2B"])));
    assert_eq!(cluster.exchange(&request(31)).await.unwrap_err().code(), Code::SeatTaken);
    let by_staff = pb::HoldExchangeRequest { take_blocked: true, ..request(32) };
    assert_eq!(cluster.exchange(&by_staff).await.unwrap().parts[0].seats, ["2B"]);
    let totals = cluster.trip(trip).await.totals.unwrap();
    assert_eq!((totals.sold, totals.blocked, totals.held), (1, 1, 0));
}

async fn bad_requests_hold_nothing(cluster: &Cluster, trips: &[String]) {
    let [new, old] = [&*trips[0], &trips[1]];
    let before = cluster.taken(trips).await;
    type Change = fn(&mut pb::HoldExchangeRequest);
    let cases: [(Change, Code); 9] = [
        (|it| it.replaces.clear(), Code::InvalidArgument),
        (|it| it.parts.clear(), Code::InvalidArgument),
        (|it| it.replaces.push(it.replaces[0].clone()), Code::InvalidArgument),
        (|it| it.bundle_id = id(1), Code::InvalidArgument),
        (|it| it.replaces[0].trip_id = "no-such-trip".into(), Code::TripNotFound),
        (|it| it.replaces[0].hold_id = id(999), Code::UnknownHold),
        (|it| it.replaces[0].seats = names(&["2B"]), Code::NotInHold),
        (|it| it.replaces[0].if_revision = 1, Code::VersionMismatch),
        (|it| it.replaces[0].fence = 1, Code::HoldFenced),
    ];
    for (number, (change, code)) in (40..).zip(cases) {
        let mut request = at_once(exchange_of(number, (old, 1), (new, &["2B"])));
        change(&mut request);
        assert_eq!(cluster.exchange(&request).await.unwrap_err().code(), code, "case {number}");
        assert_eq!(cluster.taken(trips).await, before, "case {number}");
    }
}
