//! The Redis protocol, RESP 2.

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// The required subset of RESP values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Value {
    Number(i64),
    Text(String),
    Nothing,
    /// The start of an array, whose elements follow.
    Array,
}

/// A buffered RESP connection.
#[derive(Debug)]
pub(super) struct Wire {
    stream: TcpStream,
    pub(super) out: Vec<u8>,
    /// Bytes of `out` already sent.
    sent: usize,
    inbox: Vec<u8>,
    /// Read offset in `inbox`.
    at: usize,
}

impl Wire {
    pub(super) async fn connect(address: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, out: Vec::new(), sent: 0, inbox: Vec::new(), at: 0 })
    }

    /// Writes the output buffer. Cancel safe.
    pub(super) async fn flush(&mut self) -> io::Result<()> {
        while self.sent < self.out.len() {
            self.sent += self.stream.write(&self.out[self.sent..]).await?;
        }
        self.out.clear();
        self.sent = 0;
        Ok(())
    }

    /// Reads more.
    pub(super) async fn fill(&mut self) -> io::Result<()> {
        if self.at > 0 {
            self.inbox.drain(..self.at);
            self.at = 0;
        }
        match self.stream.read_buf(&mut self.inbox).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    /// Parses the value at unread offset `from` and returns it with its end, if it is complete.
    pub(super) fn peek(&self, from: usize) -> io::Result<Option<(Value, usize)>> {
        let bytes = &self.inbox[self.at + from..];
        let Some(line) = bytes.windows(2).position(|pair| pair == b"\r\n") else { return Ok(None) };
        let end = line + 2;
        let bad = || io::Error::other("unexpected reply from Redis");
        let (kind, text) = bytes[..line].split_first().ok_or_else(bad)?;
        let text = std::str::from_utf8(text).map_err(|_| bad())?;
        match kind {
            b':' => Ok(Some((Value::Number(text.parse().map_err(|_| bad())?), from + end))),
            b'+' => Ok(Some((Value::Text(text.to_owned()), from + end))),
            b'*' => Ok(Some((Value::Array, from + end))),
            b'-' => Err(io::Error::other(text.to_owned())),
            b'$' if text == "-1" => Ok(Some((Value::Nothing, from + end))),
            b'$' => {
                let length: usize = text.parse().map_err(|_| bad())?;
                let Some(body) = bytes.get(end..end + length + 2) else { return Ok(None) };
                let body = String::from_utf8_lossy(&body[..length]).into_owned();
                Ok(Some((Value::Text(body), from + end + length + 2)))
            }
            _ => Err(bad()),
        }
    }

    pub(super) fn consume(&mut self, count: usize) {
        self.at += count;
    }

    /// One request and its answer.
    pub(super) async fn call(&mut self, words: &[&[u8]]) -> io::Result<String> {
        write_command(&mut self.out, words);
        self.reply().await
    }

    /// Sends buffered commands and reads the next value. An array is read element by element.
    pub(super) async fn reply(&mut self) -> io::Result<String> {
        self.flush().await?;
        loop {
            if let Some((value, end)) = self.peek(0)? {
                self.consume(end);
                return Ok(match value {
                    Value::Number(number) => number.to_string(),
                    Value::Text(text) => text,
                    Value::Nothing => String::new(),
                    Value::Array => continue,
                });
            }
            self.fill().await?;
        }
    }
}

pub(super) fn write_command(out: &mut Vec<u8>, words: &[&[u8]]) {
    write_length(out, b'*', words.len());
    for word in words {
        write_word(out, word);
    }
}

/// Starts an array (`*`) or a string (`$`).
pub(super) fn write_length(out: &mut Vec<u8>, kind: u8, length: usize) {
    out.push(kind);
    put_digits(length, out);
    out.extend_from_slice(b"\r\n");
}

pub(super) fn write_word(out: &mut Vec<u8>, word: &[u8]) {
    write_length(out, b'$', word.len());
    out.extend_from_slice(word);
    out.extend_from_slice(b"\r\n");
}

pub(super) fn write_number(out: &mut Vec<u8>, number: impl itoa::Integer) {
    write_word(out, itoa::Buffer::new().format(number).as_bytes());
}

pub(super) fn put_digits(number: impl itoa::Integer, into: &mut Vec<u8>) {
    into.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}
