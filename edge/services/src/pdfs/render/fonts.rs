//! The fonts of a ticket, in the order in which they are tried.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use base::config;
use base::error::{Error, Result};
use xxhash_rust::xxh3::Xxh3;

use super::system_fonts::SystemFonts;

/// Latin, Greek, Cyrillic, Armenian, Georgian, Hebrew and Arabic.
const BUILT_IN: &[u8] = include_bytes!("../../../fonts/DejaVuSans-subset.ttf");
/// More than a collection of CJK fonts needs.
const MAX_FILE_BYTES: u64 = 128 << 20;

type Data = Arc<dyn AsRef<[u8]> + Send + Sync>;

/// One font, as the shaper and the PDF writer each need it.
pub(crate) struct Face {
    pub shaper: harfrust::Font,
    pub pdf: krilla::text::Font,
}

impl Face {
    pub(super) fn new(data: Data) -> Option<Arc<Self>> {
        let shaper = harfrust::Font::new(data.clone(), 0)?;
        Some(Arc::new(Self { shaper, pdf: krilla::text::Font::new(data.into(), 0)? }))
    }

    pub(crate) fn has(&self, character: char) -> bool {
        self.shaper.charmap().map_unicode(character).is_some_and(|glyph| glyph.to_u32() != 0)
    }
}

#[derive(Clone)]
pub(in crate::pdfs) struct Fonts {
    /// Never empty.
    pub faces: Vec<Arc<Face>>,
    system: Arc<SystemFonts>,
    pub(in crate::pdfs) fingerprint: String,
}

impl Fonts {
    pub(in crate::pdfs) fn load(settings: &config::tickets::Tickets) -> Result<Self> {
        let mut faces = Vec::new();
        let mut hasher = Xxh3::new();
        let main = settings.font.iter().map(|path| Some(("edge.tickets.font", path)));
        let fallbacks = settings.fallback_fonts.iter();
        let fallbacks = fallbacks.map(|path| Some(("edge.tickets.fallback_fonts", path)));
        for file in main.chain([None]).chain(fallbacks) {
            let Some((key, path)) = file else {
                hasher.update(BUILT_IN);
                faces.push(Face::new(Arc::new(BUILT_IN)).expect("the built-in font is valid"));
                continue;
            };
            let failed =
                |reason: &str| Error::invalid(key, format!("{}: {reason}", path.display()));
            let data = read(path).map_err(|error| failed(&error.to_string()))?;
            hasher.update(&data);
            let face = Face::new(Arc::new(data));
            faces.push(face.ok_or_else(|| failed("not a TrueType or OpenType font"))?);
        }
        let system = Arc::new(SystemFonts::find(&settings.font_directories));
        system.paths().for_each(|path| hasher.update(path.as_os_str().as_encoded_bytes()));
        Ok(Self { faces, system, fingerprint: hasher.digest().to_string() })
    }

    /// Adds installed fonts that have these characters.
    pub(super) fn covering(&self, characters: &BTreeSet<char>) -> Self {
        let mut fonts = self.clone();
        fonts.faces.extend(self.system.covering(characters));
        fonts
    }
}

pub(super) fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    let metadata = path.metadata()?;
    if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
        return Err(std::io::Error::other("not a file of at most 128 MiB"));
    }
    std::fs::read(path)
}
