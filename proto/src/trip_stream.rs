//! Cuts a request to open a trip into the messages of `OpenTripStream`.

use prost::Message as _;

use crate::pb;
use crate::pb::open_trip_stream_request::Part;

/// Maximum size of one chunk of rows or of a file.
const PART_BYTES: usize = 256 << 10;

/// Splits a request into a header, and chunks of its rows or its layout file.
#[must_use]
pub fn parts_of(mut request: pb::OpenTripRequest) -> Vec<pb::OpenTripStreamRequest> {
    let layout = request.layout.as_mut();
    let rows = layout.map(|layout| std::mem::take(&mut layout.rows)).unwrap_or_default();
    let file = request.layout.as_mut().and_then(|layout| layout.file.as_mut());
    let mut content = file.map(|file| std::mem::take(&mut file.content)).unwrap_or_default();
    let part = |part| pb::OpenTripStreamRequest { part: Some(part) };
    let mut parts = vec![part(Part::Header(request))];
    while !content.is_empty() {
        let chunk = content.split_to(content.len().min(PART_BYTES));
        parts.push(part(Part::FileContent(chunk)));
    }
    let mut some = Vec::new();
    let mut bytes = 0;
    for row in rows {
        let row_bytes = row.encoded_len();
        if bytes + row_bytes > PART_BYTES && !some.is_empty() {
            parts.push(part(Part::Rows(pb::OpenTripRows { rows: std::mem::take(&mut some) })));
            bytes = 0;
        }
        bytes += row_bytes;
        some.push(row);
    }
    if !some.is_empty() {
        parts.push(part(Part::Rows(pb::OpenTripRows { rows: some })));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stadium_is_cut_into_parts_that_add_up() {
        let row = |n: u32| pb::Row {
            deck: 0,
            places: (0..100)
                .map(|p| pb::Place { seat: format!("{n}-{p}"), ..Default::default() })
                .collect(),
        };
        let rows: Vec<pb::Row> = (0..1_000).map(row).collect();
        let layout = pb::Layout { rows: rows.clone(), ..Default::default() };
        let request = pb::OpenTripRequest {
            trip_id: "final".into(),
            layout: Some(layout),
            ..Default::default()
        };
        let parts = parts_of(request);
        assert!(parts.iter().all(|part| part.encoded_len() < PART_BYTES + 4_096));
        assert!(matches!(&parts[0].part, Some(Part::Header(header)) if header.trip_id == "final"));
        let sent: Vec<pb::Row> = parts[1..]
            .iter()
            .flat_map(|part| match &part.part {
                Some(Part::Rows(rows)) => rows.rows.clone(),
                _ => panic!("one header only"),
            })
            .collect();
        assert_eq!(sent, rows);
    }
}
