//! The position of an import in its file: a line count and a running hash of the lines.

/// A position after a line of an imported file.
///
/// The hash of a position is `blake3(previous hash ‖ line)`. Client and server can therefore resume from a position
/// without the earlier lines, and two files have the same hash only if all lines up to the position are equal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportPosition {
    /// The number of lines so far.
    pub lines: u64,
    /// The hash of those lines, or zeros before the first line.
    pub hash: [u8; 32],
}

impl ImportPosition {
    /// Advances past one line, given without its line ending.
    pub fn advance(&mut self, line: &[u8]) {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.hash);
        hasher.update(line);
        self.hash = *hasher.finalize().as_bytes();
        self.lines += 1;
    }

    /// Returns the hash in hexadecimal.
    #[must_use]
    pub fn hash_text(&self) -> String {
        hex::encode(self.hash)
    }
}

/// Returns the default name of an import, which is a hash of its first line.
#[must_use]
pub fn default_source(first_line: &[u8]) -> String {
    let hash = blake3::hash(first_line).to_hex();
    hash.as_str().chars().take(16).collect()
}

/// Returns the line without its LF or CRLF ending.
#[must_use]
pub fn without_line_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_equal_only_for_equal_lines() {
        let position_after = |lines: &[&str]| {
            let mut position = ImportPosition::default();
            for line in lines {
                position.advance(without_line_end(line.as_bytes()));
            }
            position
        };
        assert_eq!(
            position_after(&["a\n", "b\n"]),
            position_after(&["a\r\n", "b"])
        );
        assert_ne!(
            position_after(&["a", "b"]).hash,
            position_after(&["ab"]).hash
        );
        assert_ne!(
            position_after(&["a", "b"]).hash,
            position_after(&["b", "a"]).hash
        );
        assert_eq!(position_after(&["a", "b"]).lines, 2);
    }
}
