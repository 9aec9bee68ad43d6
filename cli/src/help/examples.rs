//! The examples in the help of the common commands.

/// Each command, and the lines of its examples. Most work on the sample trips of `seatgrid dev`.
pub(super) const EXAMPLES: &[(&str, &[&str])] = &[
    (
        "dev",
        &[
            "# Start three nodes, and open the sample trips",
            "seatgrid dev",
            "# Start a second, empty cluster beside it",
            "seatgrid dev --dir other-data --port 7401 --nodes 1 --no-samples",
        ],
    ),
    (
        "trip",
        &[
            "# Open a trip for sale",
            "seatgrid trip open coast-1 --layout coach.json --stops Central,Coast",
            "# List the trips, and draw the seats of one",
            "seatgrid trip list",
            "seatgrid trip show coast-1 --seats",
        ],
    ),
    (
        "trip open",
        &[
            "# A coach with three stops",
            "seatgrid trip open coast-1 --layout coach.json --stops Central,Mill,Coast",
            "# A performance with at most four places for each buyer",
            "seatgrid trip open hamlet-1 --layout hall.json --max-per-buyer 4",
        ],
    ),
    (
        "trip import gtfs",
        &[
            "# Open the trips of one week",
            "seatgrid trip import gtfs feed.zip --layout bus.txt --from 2030-01-07 --days 7",
        ],
    ),
    (
        "trip publish",
        &[
            "# Sell one trip, or all whose id starts with ice-",
            "seatgrid trip publish coast-1 --currency EUR --price 19.90",
            "seatgrid trip publish --prefix ice- --currency EUR --price 9.90 --per-leg 4",
        ],
    ),
    (
        "trip list",
        &[
            "# The trips whose id starts with coach-, as JSON",
            "seatgrid trip list --prefix coach- -o json",
        ],
    ),
    (
        "trip show",
        &[
            "# Draw the seats, for the whole trip or its first leg",
            "seatgrid trip show coach-101 --seats",
            "seatgrid trip show coach-101 --seats --legs 0..1",
        ],
    ),
    (
        "trip update",
        &[
            "# Announce a delay",
            "seatgrid trip update coach-101 --expected-delay 30m",
            "# Change one stop's platform",
            "seatgrid trip update coach-101 --platform Riverside=4",
            "# See what dropping a stop would do to the bookings",
            "seatgrid trip update coach-101 --stops Central,Coast --dry-run",
        ],
    ),
    (
        "trip cancel",
        &[
            "# See what would be cancelled, then cancel it",
            "seatgrid trip cancel coach-101 --dry-run",
            "seatgrid trip cancel coach-101",
        ],
    ),
    (
        "trip rebook",
        &[
            "# After `trip cancel --displace`: find later trips, see the plan, apply it",
            "seatgrid trip rebook coach-101",
            "seatgrid trip rebook coach-101 --to coach-103,coach-105 --dry-run",
            "seatgrid trip rebook coach-101 --to coach-103,coach-105",
        ],
    ),
    (
        "trip departures",
        &["# The next trips to the coast", "seatgrid trip departures --from Central --to Coast"],
    ),
    (
        "hold",
        &[
            "# Hold two seats for five minutes",
            "seatgrid hold coach-101 7A 7B --buyer alice --ttl 5m",
            "# Hold the two best adjacent seats for a part of the trip",
            "seatgrid hold coach-101 --best 2 --adjacent --from Riverside --to Coast",
            "# Hold four standing places",
            "seatgrid hold concert-1 --zone Standing --quantity 4",
        ],
    ),
    (
        "confirm",
        &["# HOLD is the id that `seatgrid hold` printed", "seatgrid confirm coach-101 HOLD"],
    ),
    (
        "lookup",
        &["# HOLD is the id that `seatgrid hold` printed", "seatgrid lookup coach-101 HOLD"],
    ),
    (
        "holds",
        &[
            "# Those of one trip, or of one buyer on all trips",
            "seatgrid holds coach-101",
            "seatgrid holds --buyer alice",
            "# Who lacks a place, on all trips",
            "seatgrid holds --displaced",
        ],
    ),
    (
        "extend",
        &["# Let the hold expire ten minutes from now", "seatgrid extend coach-101 HOLD --ttl 10m"],
    ),
    ("pay", &["# Keep the hold while the buyer pays", "seatgrid pay coach-101 HOLD"]),
    (
        "release",
        &["# HOLD is the id that `seatgrid hold` printed", "seatgrid release coach-101 HOLD"],
    ),
    (
        "cancel",
        &[
            "# Cancel one seat of a booking, or all of it",
            "seatgrid cancel coach-101 HOLD 7B",
            "seatgrid cancel coach-101 HOLD",
        ],
    ),
    (
        "swap",
        &[
            "# Move a party to the next row",
            "seatgrid swap coach-101 HOLD --give 7A,7B --take 8A,8B",
            "# Trade seats with the booking that has 9A",
            "seatgrid swap coach-101 HOLD --give 7A --take 9A --with HOLD",
        ],
    ),
    (
        "exchange",
        &[
            "# Take another trip between the same stops",
            "seatgrid exchange coach-101 HOLD --to-trip coach-103",
            "# Ride further on the same seats",
            "seatgrid exchange coach-101 HOLD --to Coast",
            "# Move one of the party to a blocked seat",
            "seatgrid exchange coach-101 HOLD 1A --give 7B --take-blocked",
        ],
    ),
    (
        "transfer",
        &["# Give the booking to the buyer bob", "seatgrid transfer coach-101 HOLD --to bob"],
    ),
    (
        "booking load",
        &[
            "# Book what a restore has lost, or what another system has sold",
            "seatgrid booking load bookings.jsonl",
            "# Load a passenger list",
            "seatgrid booking load passengers.csv --trip coach-101",
        ],
    ),
    (
        "enquire",
        &["# Find room for two on either trip", "seatgrid enquire coach-101 express-20 --party 2"],
    ),
    (
        "waitlist join",
        &["# Wait for two places", "seatgrid waitlist join coach-101 --quantity 2 --buyer alice"],
    ),
    (
        "bundle hold",
        &[
            "# Hold two seats on both trips, or none",
            "seatgrid bundle hold --trips coach-101,express-20 --best 2",
        ],
    ),
    (
        "season set",
        &[
            "# Define a season of three games",
            "seatgrid season set league --trips game-1,game-2,game-3",
        ],
    ),
    (
        "season hold",
        &[
            "# Hold named seats, or the best two, for every game",
            "seatgrid season hold league 7A 7B --buyer alice",
            "seatgrid season hold league --best 2 --buyer alice",
        ],
    ),
    (
        "layout",
        &[
            "# Validate a layout file, and draw it",
            "seatgrid layout lint coach.json",
            "seatgrid layout show coach.json",
        ],
    ),
    (
        "seat explain",
        &["# See who has a seat, and who had it before", "seatgrid seat explain coach-101 7A"],
    ),
    (
        "block",
        &[
            "# Withdraw two seats, or 50 standing places",
            "seatgrid block coach-101 2A 2B --reason crew",
            "seatgrid block concert-1 --zone Standing --quantity 50",
            "# Withdraw a sold seat, and give its owners others",
            "seatgrid block coach-101 7A --reason broken --displace",
        ],
    ),
    (
        "channel set",
        &[
            "# Reserve two seats, or any 20 places of a zone",
            "seatgrid channel set coach-101 driver 4A 4B",
            "seatgrid channel set concert-1 box-office --zone Stalls --quota 20",
        ],
    ),
    (
        "class set",
        &[
            "# Sell at most ten places at the fare saver",
            "seatgrid class set coach-101 saver --limit 10",
        ],
    ),
    (
        "feed tail",
        &[
            "# Follow all changes from now on",
            "seatgrid feed tail",
            "# Continue where the group billing has stopped",
            "seatgrid feed tail --group billing -o json",
        ],
    ),
    (
        "edge",
        &["# Serve with the settings in the [edge] section", "seatgrid edge --config cluster.toml"],
    ),
    (
        "user create",
        &[
            "# Create an administrator, and print a generated password",
            "seatgrid user create admin@example.com --role admin",
        ],
    ),
    (
        "api-key create",
        &[
            "# Create a key that can hold and confirm",
            "seatgrid api-key create my-gateway --scope book",
        ],
    ),
    (
        "node",
        &[
            "# Run node 1 of the cluster that `seatgrid cluster init` has configured",
            "seatgrid node --config cluster.toml --id 1 --data-dir data-1",
        ],
    ),
    (
        "cluster init",
        &[
            "# Write the configuration and certificates of three nodes",
            "seatgrid cluster init 10.0.0.1 10.0.0.2 10.0.0.3 --dir cluster",
        ],
    ),
    (
        "cluster health",
        &[
            "# Report problems once, or keep watching",
            "seatgrid cluster health",
            "seatgrid cluster health --watch",
        ],
    ),
    (
        "member",
        &[
            "# Check that node 2 can be restarted",
            "seatgrid member ok-to-stop 2",
            "# Move its replicas to the new node 4",
            "seatgrid member replace 2 --with 4",
        ],
    ),
    (
        "backup create",
        &[
            "# Back up to a directory, or to a new name in a bucket",
            "seatgrid backup create /backups/monday",
            "seatgrid backup create s3://backups/nightly --timestamped",
        ],
    ),
    (
        "backup restore",
        &[
            "# Fill the data directory of node 1; repeat for each node",
            "seatgrid backup restore /backups/monday --id 1 --data-dir data-1",
        ],
    ),
    (
        "token create",
        &[
            "# Create a token that can book for 30 days",
            "seatgrid token create shop --role booking --ttl 30d",
        ],
    ),
    (
        "load",
        &[
            "# Hold and release seats, as fast as possible or at a fixed rate",
            "seatgrid load --duration 10s",
            "seatgrid load --duration 10s --mode open --rate 500",
        ],
    ),
    (
        "fault order",
        &[
            "# Lose the replies to half of the confirms on one trip",
            "seatgrid fault order --lose --command confirm --trip coach-101 --share 50",
            "# Delay the replies to one buyer",
            "seatgrid fault order --delay 800ms --buyer alice --for 1m",
            "# Change the leaders every two seconds",
            "seatgrid fault order --change-leaders 2s --for 20s",
        ],
    ),
];

/// The indented examples of the command at `path`, if it has any.
pub(super) fn text(path: &str) -> Option<String> {
    let (_, lines) = EXAMPLES.iter().find(|(command, _)| *command == path)?;
    Some(format!("  {}", lines.join("\n  ")))
}
