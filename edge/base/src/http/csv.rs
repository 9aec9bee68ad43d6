//! CSV downloads whose text stays text in a spreadsheet.

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};

pub enum Cell<'a> {
    Text(&'a str),
    /// A number or time that the edge has formatted. Never user input.
    Number(String),
}

pub struct Csv {
    file_name: &'static str,
    writer: csv::Writer<Vec<u8>>,
}

impl Csv {
    pub fn new(file_name: &'static str, columns: &[&str]) -> Self {
        // Excel needs the byte order mark to read UTF-8.
        let header = format!("\u{feff}{}\n", columns.join(","));
        let writer = csv::WriterBuilder::new()
            .flexible(true)
            .quote_style(csv::QuoteStyle::NonNumeric)
            .from_writer(header.into_bytes());
        Self { file_name, writer }
    }

    pub fn row<'a>(&mut self, cells: impl IntoIterator<Item = Cell<'a>>) {
        let cells = cells.into_iter().map(|cell| match cell {
            Cell::Text(text) => client_sdk::text_cell(text),
            Cell::Number(number) => number,
        });
        self.writer.write_record(cells).expect("rows are written to memory");
    }
}

impl IntoResponse for Csv {
    fn into_response(self) -> Response {
        let headers = [
            (CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
            (CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", self.file_name)),
        ];
        (headers, self.writer.into_inner().expect("the writer flushes to memory")).into_response()
    }
}
