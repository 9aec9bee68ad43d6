//! Seeded edits of a feed, of the kinds that publishers and broken downloads make.

use std::collections::BTreeMap;
use std::path::Path;

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;

use crate::gtfs_support::Files;

const TRIPS: &str = "trips.txt";
const TIMES: &str = "stop_times.txt";
const STOPS: &str = "stops.txt";
const DATES: &str = "calendar_dates.txt";

/// What a renamed stop gets after its name.
const SUFFIX: &str = " (renamed)";

/// A stop's name before all mutations.
pub(crate) fn original_name(name: &str) -> String {
    let name = name.replace(SUFFIX, "");
    name.strip_prefix('~').map_or_else(|| name.clone(), |rest| rest.chars().rev().collect())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mutation {
    RemoveTrips,
    RemoveStops,
    Retime,
    AddLoops,
    /// Gives termini another id and an unrelated name.
    RenameTermini,
    /// Like `RenameTermini`, but they also lose their coordinates.
    ReplaceTermini,
    SplitTrips,
    RenameStops,
    RenumberStops,
    Renumber,
    ExchangeIds,
    EndEarlier,
    ShuffleRows,
    Truncate,
}

impl Mutation {
    /// In the order in which they are applied.
    pub(crate) const ALL: [Self; 14] = [
        Self::RemoveTrips,
        Self::RemoveStops,
        Self::Retime,
        Self::AddLoops,
        Self::RenameTermini,
        Self::ReplaceTermini,
        Self::SplitTrips,
        Self::RenameStops,
        Self::RenumberStops,
        Self::Renumber,
        Self::ExchangeIds,
        Self::EndEarlier,
        Self::ShuffleRows,
        Self::Truncate,
    ];
}

type Row = Vec<String>;

/// The header and rows of each table of the Deutsche Bahn feed, which has no quoted fields.
#[derive(Clone)]
pub(crate) struct Tables(BTreeMap<&'static str, (String, Vec<Row>)>);

impl Tables {
    pub(crate) fn read(path: &Path) -> Self {
        let mut zip = zip::ZipArchive::new(std::fs::File::open(path).unwrap()).unwrap();
        let tables = ["agency.txt", "routes.txt", TRIPS, TIMES, STOPS, DATES].map(|name| {
            let text = std::io::read_to_string(zip.by_name(name).unwrap()).unwrap();
            let rows = text.lines().skip(1).map(|row| row.split(',').map(String::from).collect());
            (name, (text.lines().next().unwrap().to_owned(), rows.collect()))
        });
        Self(tables.into())
    }

    pub(crate) fn files(&self) -> Files {
        self.0.iter().fold(
            Files::whole().without("calendar.txt"),
            |files, (name, (header, rows))| {
                let rows = Vec::from_iter(rows.iter().map(|row| row.join(",")));
                files.with(name, format!("{header}\n{}", rows.join("\n")))
            },
        )
    }

    /// Keeps a random share of the trips.
    pub(crate) fn sample(&mut self, share: f64, rng: &mut StdRng) {
        self.rows(TRIPS).retain(|_| rng.random_bool(share));
        let ids = Vec::from_iter(self.rows(TRIPS).iter().map(|trip| trip[2].clone()));
        self.rows(TIMES).retain(|row| ids.contains(&row[0]));
    }

    /// `first_day` is the first imported day, as the feed writes it.
    pub(crate) fn apply(&mut self, mutation: Mutation, first_day: &str, rng: &mut StdRng) {
        match mutation {
            Mutation::RemoveTrips => self.sample(0.9, rng),
            Mutation::RemoveStops => self.edit_trips(rng, |rows, rng| {
                if rows.len() > 3 {
                    rows.remove(rng.random_range(1..rows.len() - 1));
                }
            }),
            Mutation::Retime => self.edit_trips(rng, |rows, rng| {
                let minutes = rng.random_range(1..=10);
                rows.iter_mut().for_each(|row| delay(row, minutes));
            }),
            Mutation::AddLoops => self.edit_trips(rng, |rows, _| {
                if rows[0][1].as_str() > "02" {
                    let mut front = [rows[0].clone(), rows[0].clone()];
                    front[1][3].clone_from(&rows[1][3]);
                    front.iter_mut().zip([-120, -60]).for_each(|(row, by)| delay(row, by));
                    rows.splice(..0, front);
                }
            }),
            Mutation::RenameTermini => self.rename_termini(true, rng),
            Mutation::ReplaceTermini => self.rename_termini(false, rng),
            Mutation::SplitTrips => self.split_trips(rng),
            Mutation::RenameStops => {
                let some = self.rows(STOPS).iter_mut().filter(|_| rng.random_bool(0.5));
                some.for_each(|stop| stop[1] += SUFFIX);
            }
            Mutation::RenumberStops => self.renumber([(STOPS, 0), (TIMES, 3)], "", rng),
            Mutation::Renumber => {
                self.renumber([(TRIPS, 2), (TIMES, 0)], "n", rng);
                self.renumber([("routes.txt", 0), (TRIPS, 0)], "", rng);
            }
            Mutation::ExchangeIds => self.renumber([(TRIPS, 2), (TIMES, 0)], "", rng),
            Mutation::EndEarlier => self.rows(DATES).retain(|row| row[1].as_str() <= first_day),
            Mutation::ShuffleRows => self.0.values_mut().for_each(|(_, rows)| rows.shuffle(rng)),
            Mutation::Truncate => {
                let rows = self.rows([TRIPS, TIMES, STOPS, DATES][rng.random_range(0..4)]);
                rows.truncate(rng.random_range(rows.len() / 2..rows.len()));
                rows.last_mut().unwrap().truncate(2);
            }
        }
    }

    fn rows(&mut self, table: &str) -> &mut Vec<Row> {
        &mut self.0.get_mut(table).unwrap().1
    }

    fn rename_termini(&mut self, keeps_coordinates: bool, rng: &mut StdRng) {
        let trips = self.rows(TIMES).chunk_by(|a, b| a[0] == b[0]);
        let ends = trips.flat_map(|rows| [0, rows.len() - 1].map(|at| rows[at][3].clone()));
        let ids = Vec::from_iter(ends.filter(|_| rng.random_bool(0.4)));
        for stop in self.rows(STOPS).iter_mut().filter(|stop| ids.contains(&stop[0])) {
            stop[0].push('t');
            stop[1] = format!("~{}", String::from_iter(original_name(&stop[1]).chars().rev()));
            if !keeps_coordinates {
                stop[2..].fill(String::new());
            }
        }
        let calls = self.rows(TIMES).iter_mut().filter(|row| ids.contains(&row[3]));
        calls.for_each(|row| row[3].push('t'));
    }

    /// Splits trips at their second, middle or last but one stop.
    fn split_trips(&mut self, rng: &mut StdRng) {
        self.edit_trips(rng, |rows, rng| {
            if rows.len() > 2 {
                let at = [1, rows.len() / 2, rows.len() - 2][rng.random_range(0..3)];
                rows.insert(at, rows[at].clone());
                rows[at + 1..].iter_mut().for_each(|row| row[0].push('b'));
            }
        });
        for mut trip in self.rows(TRIPS).clone() {
            trip[2].push('b');
            if self.rows(TIMES).iter().any(|row| row[0] == trip[2]) {
                self.rows(TRIPS).push(trip);
            }
        }
    }

    /// Edits the stop times of a third of the trips.
    fn edit_trips(&mut self, rng: &mut StdRng, edit: impl Fn(&mut Vec<Row>, &mut StdRng)) {
        for rows in std::mem::take(self.rows(TIMES)).chunk_by(|a, b| a[0] == b[0]) {
            let mut rows = rows.to_vec();
            if rng.random_ratio(1, 3) {
                edit(&mut rows, rng);
            }
            rows.iter_mut().enumerate().for_each(|(at, row)| row[4] = at.to_string());
            self.rows(TIMES).extend(rows);
        }
    }

    /// Permutes the ids in the column that defines them and in the one that refers to them.
    fn renumber(&mut self, columns: [(&str, usize); 2], prefix: &str, rng: &mut StdRng) {
        let old =
            Vec::from_iter(self.rows(columns[0].0).iter().map(|row| row[columns[0].1].clone()));
        let mut new = old.clone();
        new.shuffle(rng);
        let ids = BTreeMap::from_iter(old.into_iter().zip(new));
        for (table, at) in columns {
            self.rows(table)
                .iter_mut()
                .for_each(|row| row[at] = format!("{prefix}{}", ids[&row[at]]));
        }
    }
}

fn delay(row: &mut Row, by_minutes: i32) {
    for time in &mut row[1..3] {
        let [hours, minutes] = [&time[..2], &time[3..5]].map(|part| part.parse::<i32>().unwrap());
        let minutes = hours * 60 + minutes + by_minutes;
        *time = format!("{:02}:{:02}:00", minutes / 60, minutes % 60);
    }
}
