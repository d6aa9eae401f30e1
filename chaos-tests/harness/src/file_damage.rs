//! The ways in which a disk damages a file.

use std::{fs, io::Write as _, path::Path};

use rand::Rng as _;
use rand_chacha::ChaCha8Rng;

/// The damage to a file. A position is a fraction of the file's length, without the zeros at its end.
#[derive(Clone, Copy, Debug)]
pub enum FileDamage {
    /// The file is missing.
    Deleted,
    /// The file ends at this position.
    Truncated(f64),
    /// One bit is wrong at this position.
    FlippedBit(f64),
}

impl FileDamage {
    /// Chooses a kind of damage and its position.
    pub fn choose(random: &mut ChaCha8Rng) -> Self {
        match (random.random_range(0..3), random.random_range(0.0..1.0)) {
            (0, _) => Self::Deleted,
            (1, place) => Self::Truncated(place),
            (_, place) => Self::FlippedBit(place),
        }
    }

    /// Returns the damaged content, or `None` if the file is deleted. An empty file has no bit to flip, and is deleted.
    #[must_use]
    pub fn applied_to(self, mut content: Vec<u8>) -> Option<Vec<u8>> {
        // Some files are allocated ahead.
        let length = content
            .iter()
            .rposition(|byte| *byte != 0)
            .map_or(0, |last| last + 1) as f64;
        match self {
            Self::Deleted => return None,
            Self::Truncated(place) => content.truncate((length * place) as usize),
            Self::FlippedBit(place) => *content.get_mut((length * place) as usize)? ^= 4,
        }
        Some(content)
    }

    /// Damages a file.
    ///
    /// # Errors
    /// Fails if the file is missing or cannot be written.
    pub fn apply(self, file: &Path) -> anyhow::Result<()> {
        let Some(content) = self.applied_to(fs::read(file)?) else {
            return Ok(fs::remove_file(file)?);
        };
        // A file that the node has deleted in the meantime must not be created again.
        let mut existing = fs::File::options().write(true).truncate(true).open(file)?;
        Ok(existing.write_all(&content)?)
    }
}
