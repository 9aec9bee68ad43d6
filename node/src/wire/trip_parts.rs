//! Reassembles a trip that is too large for one message.

use actors::seat_map::limits::{MAX_PLACES, MAX_ROWS, MAX_SEAT_NAME_BYTES, MAX_SEATS};
use proto::pb::open_trip_stream_request::Part;
use proto::pb::{self, Code, Problem};

use super::layout_file::FileChunks;

/// Maximum total size of seat names, matching the largest valid layout.
const MAX_SEAT_NAMES_BYTES: usize = MAX_SEATS * MAX_SEAT_NAME_BYTES;

/// The parts received so far, bounded by the layout limits.
#[derive(Debug, Default)]
pub(crate) struct TripParts {
    trip: Option<pb::OpenTripRequest>,
    /// The file of the header, which is put back at the end.
    file: Option<FileChunks>,
    places: usize,
    name_bytes: usize,
}

impl TripParts {
    /// Adds the next part: the header first, then rows or the content of its layout file.
    pub(crate) fn take(&mut self, part: pb::OpenTripStreamRequest) -> Result<(), Problem> {
        match (part.part, &mut self.trip) {
            (Some(Part::Header(mut header)), None) => {
                let file = header.layout.as_mut().and_then(|layout| layout.file.take());
                self.file = file.map(|file| FileChunks::new(*file));
                self.trip = Some(header);
            }
            (Some(Part::FileContent(chunk)), _) => {
                let why = "a header with `layout.file` must be sent before the content";
                let file =
                    self.file.as_mut().ok_or_else(|| Problem::invalid("file_content", why))?;
                file.push(&chunk)?;
            }
            (Some(Part::Rows(rows)), Some(trip)) => {
                let layout = trip.layout.get_or_insert_default();
                for place in rows.rows.iter().flat_map(|row| &row.places) {
                    self.places += 1;
                    self.name_bytes += place.seat.len();
                }
                layout.rows.extend(rows.rows);
                if layout.rows.len() > MAX_ROWS
                    || self.places > MAX_PLACES
                    || self.name_bytes > MAX_SEAT_NAMES_BYTES
                {
                    let why = format!(
                        "more than {MAX_ROWS} rows, {MAX_PLACES} places or {MAX_SEAT_NAMES_BYTES} \
                         bytes of seat names"
                    );
                    let problem = Problem::new(Code::TooLarge, why);
                    return Err(Problem { field: "rows".into(), ..problem });
                }
            }
            (Some(Part::Header(_)), Some(_)) => {
                return Err(Problem::invalid("header", "the header was sent twice"));
            }
            (Some(Part::Rows(_)), None) => {
                return Err(Problem::invalid("rows", "the header must be sent before the rows"));
            }
            (None, _) => {
                return Err(Problem::invalid(
                    "part",
                    "a header, rows or file content are required",
                ));
            }
        }
        Ok(())
    }

    /// Returns the assembled request.
    pub(crate) fn whole(self) -> Result<pb::OpenTripRequest, Problem> {
        let mut trip =
            self.trip.ok_or_else(|| Problem::invalid("header", "a header is required"))?;
        if let Some(file) = self.file {
            trip.layout.get_or_insert_default().file = Some(file.whole().into());
        }
        Ok(trip)
    }
}
