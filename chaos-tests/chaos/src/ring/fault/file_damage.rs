//! The ways in which a disk damages a file.

use std::{fs, io::Write as _, path::Path};

use anyhow::Context as _;
use rand::Rng as _;
use rand_chacha::ChaCha8Rng;

/// The damage to a file. A position is a fraction of the file's length.
#[derive(Clone, Copy)]
pub(super) enum FileDamage {
    Deleted,
    Truncated(f64),
    FlippedBit(f64),
}

impl FileDamage {
    pub(super) fn choose(random: &mut ChaCha8Rng) -> Self {
        match (random.random_range(0..3), random.random_range(0.0..1.0)) {
            (0, _) => Self::Deleted,
            (1, place) => Self::Truncated(place),
            (_, place) => Self::FlippedBit(place),
        }
    }

    pub(super) fn apply(self, file: &Path) -> anyhow::Result<()> {
        let mut content = fs::read(file)?;
        let length = content.len() as f64;
        match self {
            Self::Deleted => return Ok(fs::remove_file(file)?),
            Self::Truncated(place) => content.truncate((length * place) as usize),
            Self::FlippedBit(place) => {
                let byte = content.get_mut((length * place) as usize);
                *byte.context("the file is empty")? ^= 4;
            }
        }
        // A file that the node has deleted in the meantime must not be created again.
        let mut existing = fs::File::options().write(true).truncate(true).open(file)?;
        Ok(existing.write_all(&content)?)
    }
}
