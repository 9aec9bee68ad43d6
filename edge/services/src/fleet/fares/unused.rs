//! Decides about the parts of a fare table that have values but are not read.
//!
//! Such a value can limit a fare to a zone, a passenger type or a season. Reading the fare without
//! it would set a price that nobody meant, so the file is refused. Only notes and titles are not.

use base::error::Result;

use super::sheet::Row;

/// Fails unless the cell is empty, or is a note that says more than a zone's name.
pub(super) fn check_cell(
    header: &Row,
    row: &Row,
    column: usize,
    is_note: bool,
    is_zone: bool,
) -> Result<()> {
    let cell = row.cell(column);
    if cell.is_empty() || (is_note && !is_zone) {
        return Ok(());
    }
    let name = match header.cell(column) {
        "" => format!("column {}", column + 1),
        heading => format!("the column \"{heading:.60}\""),
    };
    let advice = if is_zone {
        "list the fares with the columns From, To, Zone and Fare"
    } else {
        "a column of fares needs the name of a vehicle's zone; name any other column Note"
    };
    Err(row.invalid(&format!("{name} has \"{cell:.60}\", but would be ignored; {advice}")))
}

/// A warning for each row above the header that is more than a title.
pub(super) fn warnings(above_header: &[Row]) -> Vec<String> {
    let has_several_cells = |row: &&Row| row.cells.iter().filter(|it| !it.is_empty()).count() > 1;
    let rows = above_header.iter().filter(has_several_cells);
    rows.map(|row| format!("line {} is ignored, because it is above the header", row.line))
        .collect()
}
