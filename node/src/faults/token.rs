//! The bearer token for fault injection.

use std::path::Path;

use crate::text_file;

/// Minimum token length, to resist guessing.
const MIN_TOKEN_BYTES: usize = 16;

/// Maximum token length.
const MAX_TOKEN_BYTES: usize = 1_024;

/// Maximum size of the token file, including whitespace.
const MAX_FILE_BYTES: u64 = 4 << 10;

/// A secret that is redacted in `Debug` output.
pub(crate) struct Token(Vec<u8>);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token(..)")
    }
}

impl Token {
    /// Reads a token file and trims surrounding whitespace.
    ///
    /// # Errors
    /// If the file is unreadable or the token length is out of range.
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        let shown = path.display();
        let text = text_file::read(path, MAX_FILE_BYTES).map_err(|e| format!("{shown}: {e}"))?;
        let token = text.trim().as_bytes();
        if !(MIN_TOKEN_BYTES..=MAX_TOKEN_BYTES).contains(&token.len()) {
            return Err(format!(
                "{shown}: the token must be {MIN_TOKEN_BYTES} to {MAX_TOKEN_BYTES} bytes, got {}",
                token.len()
            ));
        }
        Ok(Self(token.to_vec()))
    }

    /// Compares without revealing the position of the first mismatch through timing.
    pub(crate) fn is(&self, presented: &str) -> bool {
        let mine = &self.0;
        let theirs = presented.as_bytes();
        let differs = mine.iter().zip(theirs).fold(0, |differs, (a, b)| differs | (a ^ b));
        differs == 0 && mine.len() == theirs.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exact_token_matches() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("token");
        std::fs::write(&path, "  0123456789abcdef\n").unwrap();
        let token = Token::read(&path).unwrap();
        assert!(token.is("0123456789abcdef"));
        for wrong in ["", "0123456789abcde", "0123456789abcdeg", "0123456789abcdef0"] {
            assert!(!token.is(wrong), "{wrong}");
        }
        assert_eq!(format!("{token:?}"), "Token(..)");
    }

    #[test]
    fn a_token_that_is_easy_to_guess_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("token");
        std::fs::write(&path, "secret\n").unwrap();
        let why = Token::read(&path).unwrap_err();
        assert!(why.contains("must be 16 to 1024 bytes, got 6"), "{why}");
        assert!(Token::read(&folder.path().join("none")).unwrap_err().contains("none: "));
    }
}
