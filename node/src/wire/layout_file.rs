//! Reads the layout file that a request carries. A large file takes seconds, so callers run this
//! off the async workers.

use actors::seat_map::FileHash;
use bytes::{Bytes, BytesMut};
use layout::limits::MAX_FILE_BYTES;
use layout::{LayoutDocument, LayoutError};
use proto::pb::{self, Code, Problem};

/// The name in errors of a file that has none.
const DEFAULT_NAME: &str = "layout";

/// Whether a request's layout is a file.
pub(crate) fn is_file(layout: Option<&pb::Layout>) -> bool {
    layout.is_some_and(|layout| layout.file.is_some())
}

pub(super) fn parse(file: &pb::LayoutFile) -> Result<LayoutDocument, Problem> {
    LayoutDocument::from_bytes_mapped(name(file), &file.content, &file.columns)
        .map_err(|error| reader_problem(&error))
}

/// Identifies a file in a retry. The same bytes with another mapping are another layout.
pub(super) fn hash(file: &pb::LayoutFile) -> FileHash {
    if file.columns.is_empty() {
        return FileHash::of(&file.content);
    }
    FileHash::of(&[file.columns.as_bytes(), b"\0", &file.content].concat())
}

fn name(file: &pb::LayoutFile) -> &str {
    if file.name.is_empty() { DEFAULT_NAME } else { &file.name }
}

fn reader_problem(error: &LayoutError) -> Problem {
    let details = pb::LayoutFileError {
        file: error.file.clone(),
        line: error.at.line.unwrap_or(0),
        column: error.at.column.unwrap_or(0),
        path: error.at.path.clone().unwrap_or_default(),
        hint: printable(&error.hint().unwrap_or_default()),
    };
    problem(&error.to_string(), details)
}

/// An error about the file as a whole.
pub(super) fn invalid(file: &pb::LayoutFile, cause: &str) -> Problem {
    let file = name(file).to_owned();
    problem(&format!("{file}: {cause}"), pb::LayoutFileError { file, ..Default::default() })
}

fn problem(message: &str, details: pb::LayoutFileError) -> Problem {
    Problem {
        field: "layout".into(),
        layout_file: Some(details.into()),
        is_final: true,
        ..Problem::new(Code::InvalidLayout, printable(message))
    }
}

/// Escapes control characters, because a message quotes the file and is printed on terminals.
fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for char in text.chars() {
        if char.is_control() {
            escaped.extend(char.escape_default());
        } else {
            escaped.push(char);
        }
    }
    escaped
}

/// A file that arrives in chunks, bounded by the size limit.
#[derive(Debug)]
pub(crate) struct FileChunks {
    /// Without its content.
    header: pb::LayoutFile,
    content: BytesMut,
}

impl FileChunks {
    /// Starts with the file of a first message, which is far below the limit.
    pub(crate) fn new(mut header: pb::LayoutFile) -> Self {
        let content = BytesMut::from(&*std::mem::take(&mut header.content));
        Self { header, content }
    }

    pub(crate) fn push(&mut self, chunk: &Bytes) -> Result<(), Problem> {
        if (self.content.len() + chunk.len()) as u64 > MAX_FILE_BYTES {
            let cause = format!("the file exceeds the limit of {MAX_FILE_BYTES} bytes");
            return Err(invalid(&self.header, &cause));
        }
        self.content.extend_from_slice(chunk);
        Ok(())
    }

    pub(crate) fn whole(self) -> pb::LayoutFile {
        pb::LayoutFile { content: self.content.freeze(), ..self.header }
    }
}
