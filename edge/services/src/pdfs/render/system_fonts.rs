//! Installed fonts, for the characters that the configured ones lack.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use super::fonts::{self, Face};

const MAX_DEPTH: u8 = 5;
const MAX_FILES: usize = 5000;

pub(super) struct SystemFonts {
    /// In order of preference. A font stays in memory once a ticket has needed it.
    files: Vec<(PathBuf, OnceLock<Option<Arc<Face>>>)>,
    /// The first file that has each character. Building it reads them all, so that is deferred.
    index: OnceLock<HashMap<u32, usize>>,
}

impl SystemFonts {
    /// Skips what cannot be read.
    pub(super) fn find(directories: &[PathBuf]) -> Self {
        let mut paths = Vec::new();
        directories.iter().for_each(|directory| collect(directory, MAX_DEPTH, &mut paths));
        paths.sort_by_cached_key(|path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
            let styles = ["bold", "italic", "oblique", "light", "thin", "black", "medium", "mono"];
            (styles.iter().any(|style| name.contains(style)), !name.contains("sans"), name)
        });
        let files = paths.into_iter().map(|path| (path, OnceLock::new())).collect();
        Self { files, index: OnceLock::new() }
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.files.iter().map(|(path, _)| path)
    }

    /// Fonts that have these characters. This blocks on file reads.
    pub(super) fn covering(&self, characters: &BTreeSet<char>) -> Vec<Arc<Face>> {
        let index = self.index.get_or_init(|| self.build_index());
        let needed = BTreeSet::from_iter(characters.iter().filter_map(|&c| index.get(&c.into())));
        let files = needed.into_iter().map(|&at| &self.files[at]);
        files.filter_map(|(path, face)| face.get_or_init(|| open(path)).clone()).collect()
    }

    fn build_index(&self) -> HashMap<u32, usize> {
        let mut index = HashMap::new();
        for (at, path) in self.paths().enumerate() {
            let Some(face) = open(path) else { continue };
            for (character, glyph) in face.shaper.charmap().unicodes() {
                if glyph.to_u32() != 0 {
                    index.entry(character).or_insert(at);
                }
            }
        }
        index
    }
}

fn open(path: &Path) -> Option<Arc<Face>> {
    Face::new(Arc::new(fonts::read(path).ok()?))
}

fn collect(directory: &Path, depth: u8, paths: &mut Vec<PathBuf>) {
    for entry in directory.read_dir().into_iter().flatten().flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().to_lowercase();
        // Colour fonts consist of bitmaps, and the last resort font of boxes.
        let is_usable = [".ttf", ".otf", ".ttc"].iter().any(|ending| name.ends_with(ending))
            && !["color", "lastresort"].iter().any(|word| name.contains(word));
        if path.is_dir() && depth > 0 {
            collect(&path, depth - 1, paths);
        } else if is_usable && paths.len() < MAX_FILES {
            paths.push(path);
        }
    }
}
