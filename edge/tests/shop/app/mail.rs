//! Reads the messages that the edge writes to its mail directory.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result};

pub(super) struct Mailbox {
    directory: PathBuf,
    by_recipient: RefCell<HashMap<String, Vec<String>>>,
}

impl Mailbox {
    pub(super) fn create(directory: PathBuf) -> Result<Self> {
        fs::create_dir(&directory)?;
        Ok(Self { directory, by_recipient: RefCell::default() })
    }

    pub(super) fn files(&self) -> Result<Vec<PathBuf>> {
        fs::read_dir(&self.directory)?.map(|entry| Ok(entry?.path())).collect()
    }

    /// All messages to an address. Each call appends those that are new.
    pub(super) fn to(&self, address: &str) -> Result<Vec<String>> {
        let mut known = self.by_recipient.borrow_mut();
        for entry in fs::read_dir(&self.directory)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == "eml") {
                // Joins the soft line breaks of quoted-printable text.
                let text = fs::read_to_string(&path)?.replace("=\r\n", "");
                let to = text.lines().find_map(|line| line.strip_prefix("To: "));
                known.entry(to.context("no recipient")?.to_owned()).or_default().push(text);
                fs::remove_file(path)?;
            }
        }
        Ok(known.get(address).cloned().unwrap_or_default())
    }
}
