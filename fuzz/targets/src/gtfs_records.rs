//! The record reader of GTFS tables.
//!
//! Any input splits into records with increasing line numbers, and a quoted value round-trips.

// The module is private to the `gtfs` crate.
#[path = "../linked/records.rs"]
mod records;

use self::records::{Quoting, Reader, Record};
use crate::Seed;

/// Reads the input as a table, then as the value of one field.
pub fn run(bytes: &[u8]) {
    let mut reader = Reader::new(bytes);
    let mut record = Record::default();
    let mut previous = 0;
    while let Ok(Some(line)) = reader.next_record(&mut record, b',', 2) {
        assert!(line == previous + 1 && record.filled() <= record.len());
        previous = reader.line;
    }
    let escaped = Vec::from_iter(bytes.split(|byte| *byte == b'"')).join(&b"\"\""[..]);
    record.split(&[b"\"", &escaped[..], b"\",x"].concat(), b',');
    assert_eq!((record.get(0), record.len()), (bytes.trim_ascii(), 2));
    assert_eq!(record.quoting, Quoting::Regular);
}

/// Regular and damaged quoting, with each line ending.
pub fn seeds() -> Vec<Seed> {
    vec![("quotes", b"a,\"b \"\"c\"\"\"\r\nd,\"e\nf\"\ng,\"h\ri, \"j \"k\"\"".to_vec())]
}
