//! The usage lines of the commands for which clap generates a wrong one.
//!
//! clap prints a choice such as `<SEATS|--best <N>>` before `<TRIP>`, although the trip must come
//! first. It also leaves out an argument that is required only with or without another.

/// Each command, and the arguments of each way to call it.
pub(super) const FORMS: &[(&str, &[&str])] = &[
    ("hold", &["<TRIP> <SEATS>...", "<TRIP> --best <N>", "<TRIP> --zone <ZONE> --quantity <N>"]),
    ("block", &["<TRIP> <SEATS>...", "<TRIP> --zone <ZONE> --quantity <QUANTITY>"]),
    ("channel set", &["<TRIP> <NAME> <SEATS>...", "<TRIP> <NAME> --zone <ZONE> --quota <N>"]),
    (
        "bundle hold",
        &[
            "--trips <TRIP,…> <SEATS>...",
            "--trips <TRIP,…> --best <N>",
            "--trips <TRIP,…> --zone <ZONE> --quantity <N>",
        ],
    ),
    (
        "season hold",
        &["<NAME> <SEATS>...", "<NAME> --best <N>", "<NAME> --zone <ZONE> --quantity <N>"],
    ),
    (
        "trip import gtfs",
        &[
            "<FEED> --layout <LAYOUT> --from <FROM> --days <DAYS>",
            "<FEED> --fleet <FILE> --from <FROM> --days <DAYS>",
            "<FEED> --feed-id <NAME> --from <FROM> --days <DAYS>",
        ],
    ),
    (
        "trip publish",
        &[
            "<TRIPS>... --currency <CURRENCY> --price <AMOUNT>",
            "--prefix <PREFIX> --currency <CURRENCY> --price <AMOUNT>",
            "--all --currency <CURRENCY> --price <AMOUNT>",
        ],
    ),
    ("trip restore", &["<TRIP> --from <BACKUP>", "<TRIP> --abandon"]),
    ("feed reset", &["<GROUP> --to <START>", "<GROUP> --shard <SHARD> --offset <OFFSET>"]),
    ("check-in", &["--url <URL> [CODE]...", "--keys <FILE> [CODE]..."]),
    ("fault expire", &["<TRIP> <HOLD>", "<TRIP> --all"]),
    ("saga retry", &["<ID>", "--all"]),
];

/// Aligns a further line with the first, which follows `Usage: `.
const SEPARATOR: &str = "\n       ";

/// The usage lines of the command at `path`, if they replace clap's.
pub(super) fn text(path: &str) -> Option<String> {
    let (_, forms) = FORMS.iter().find(|(command, _)| *command == path)?;
    let lines = forms.iter().map(|form| format!("seatgrid {path} [OPTIONS] {form}"));
    Some(Vec::from_iter(lines).join(SEPARATOR))
}
