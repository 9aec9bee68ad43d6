//! The geometry of a layout across retries, updates, snapshots and restarts.

use std::time::Duration;

use proto::pb::{self, Code};

use crate::calls::{TRIP, id};
use crate::support::{Cluster, trip_of};

/// For four seats in one row, and a standing zone.
fn geometry(row_label: &str) -> pb::Geometry {
    let floor = pb::Shape {
        kind: pb::ShapeKind::Standing.into(),
        points: vec![0, -900, 900, -900, 900, -100],
        zone: Some(1),
        ..Default::default()
    };
    pb::Geometry {
        x: vec![-2_500, 0, 2_500, 5_000],
        y: vec![0; 4],
        seat_labels: ["1", "2", "3", "<b>"].map(String::from).into(),
        row_labels: vec![row_label.into()],
        shapes: vec![floor],
        ..Default::default()
    }
}

fn hall(geometry: Option<pb::Geometry>) -> pb::OpenTripRequest {
    let mut request = trip_of(TRIP, 4);
    let layout = request.layout.as_mut().unwrap();
    layout.zones.push(pb::Zone { name: "floor".into(), general_admission_capacity: Some(10) });
    layout.geometry = geometry.map(Box::new);
    request
}

async fn read(cluster: &Cluster) -> (u64, Option<pb::Geometry>) {
    let trip = rpc!(cluster, Inventory.get_trip, request!(GetTripRequest { geometry: true }));
    let trip = trip.unwrap();
    (trip.geometry_id, trip.geometry.map(|geometry| *geometry))
}

async fn update(cluster: &Cluster, number: u128, update: pb::TripUpdate) {
    let request = request!(UpdateTripRequest { command_id: id(number), update: Some(update) });
    rpc!(cluster, Management.update_trip, request).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn geometry_is_validated_stored_and_replaced_without_moving_bookings() {
    let mut cluster = Cluster::start().await;
    type Damage = fn(&mut pb::Geometry);
    let faults: [(&str, Damage); 7] = [
        ("x", |one| one.x.truncate(3)),
        ("y", |one| one.y.clear()),
        ("y[2]", |one| one.y[2] = i32::MIN),
        ("row_labels[0]", |one| one.row_labels[0] = "\u{1b}[2J".into()),
        ("zone_colors[1]", |one| one.zone_colors = vec![String::new(), "url(x)".into()]),
        ("shapes[0]", |one| one.shapes[0].zone = Some(0)),
        ("shapes[0]", |one| one.shapes[0].points.truncate(5)),
    ];
    for (path, damage) in faults {
        let mut bad = geometry("A");
        damage(&mut bad);
        let problem = rpc!(cluster, Inventory.open_trip, hall(Some(bad.clone()))).unwrap_err();
        let field = format!("layout.geometry.{path}");
        assert_eq!((problem.code(), &problem.field), (Code::InvalidLayout, &field));
    }

    rpc!(cluster, Inventory.open_trip, hall(Some(geometry("A")))).unwrap();
    // Clients of different releases may open the same file with and without geometry.
    rpc!(cluster, Inventory.open_trip, hall(None)).unwrap();
    let (first_id, stored) = read(&cluster).await;
    assert_eq!(stored, Some(geometry("A")));
    let plain = cluster.trip(TRIP).await;
    assert_eq!((plain.geometry_id, plain.geometry), (first_id, None));

    cluster.book(1, &["1B"]).await;
    let seats = cluster.trip(TRIP).await.seats;
    let layout = hall(Some(geometry("B"))).layout;
    update(&cluster, 100, pb::TripUpdate { layout, ..Default::default() }).await;
    let capacities = vec![pb::ZoneCapacity { zone: "floor".into(), capacity: 20 }];
    update(&cluster, 101, pb::TripUpdate { capacities, ..Default::default() }).await;
    cluster.snapshot(&[1, 2]).await;
    cluster.restart(Duration::ZERO).await;

    let (second_id, stored) = read(&cluster).await;
    assert_eq!(stored, Some(geometry("B")));
    assert!(first_id != 0 && second_id != first_id);
    assert_eq!(cluster.trip(TRIP).await.seats, seats);
    update(&cluster, 102, pb::TripUpdate { layout: hall(None).layout, ..Default::default() }).await;
    assert_eq!(read(&cluster).await, (0, None));
    cluster.audit().await;
    cluster.stop().await;
}
