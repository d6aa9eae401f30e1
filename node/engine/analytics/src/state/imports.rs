//! Progress tracking for imports.

use std::collections::BTreeMap;

use ringtail_proto::{Text, stored};
use serde::{Deserialize, Serialize};

/// The maximum number of import sources that a site tracks. At the limit, an import whose lines are deduplicated
/// individually evicts the shortest finished source.
pub const IMPORT_SOURCES_MAX: usize = 1_000;
/// The maximum length of a source name and of a prefix hash.
const SOURCE_BYTES_MAX: usize = 256;

/// The progress of the import of one source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportProgress {
    /// The highest line applied, counted from 1.
    pub last_line: u64,
    /// The hash of all lines up to `last_line`.
    pub prefix_hash: Vec<u8>,
    /// Whether the import reported that it is finished. A longer file can still resume it.
    pub is_finished: bool,
}

/// Progress by source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Imports {
    sources: BTreeMap<Vec<u8>, ImportProgress>,
}

/// The result of checking a batch's import mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MarkVerdict {
    /// Events up to this line were already applied. The others are new.
    AppliedUpTo(u64),
    /// The mark is inconsistent, leaves a gap or exceeds the source limit, so nothing is applied.
    Rejected,
}

impl Imports {
    pub(crate) fn get(&self, source: &[u8]) -> Option<&ImportProgress> {
        self.sources.get(source)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Text, &ImportProgress)> {
        self.sources
            .iter()
            .map(|(source, progress)| (Text::from_bytes(source.clone().into()), progress))
    }

    /// Checks a mark and, unless it is rejected, advances its source to the mark's last line.
    pub(crate) fn advance(&mut self, mark: &stored::ImportMark, events: usize) -> MarkVerdict {
        let known = self.sources.get(mark.source.as_ref());
        let applied = known.map_or(0, |progress| progress.last_line);
        let leaves_gap = mark.first_line > applied.saturating_add(1);
        if is_invalid_mark(mark, events) || leaves_gap {
            return MarkVerdict::Rejected;
        }
        let is_full = known.is_none() && self.sources.len() >= IMPORT_SOURCES_MAX;
        if is_full && !(mark.names_lines && self.evict_shortest()) {
            return MarkVerdict::Rejected;
        }
        if mark.last_line > applied {
            let progress = self.sources.entry(mark.source.to_vec()).or_default();
            progress.last_line = mark.last_line;
            progress.prefix_hash = mark.prefix_hash.to_vec();
            progress.is_finished = false;
        }
        MarkVerdict::AppliedUpTo(applied)
    }

    /// Evicts the shortest finished source. Returns `false` if all imports are still in progress.
    fn evict_shortest(&mut self) -> bool {
        let finished = self.sources.iter().filter(|(_, log)| log.is_finished);
        let shortest = finished.min_by_key(|(_, log)| log.last_line);
        let name = shortest.map(|(name, _)| name.clone());
        name.is_some_and(|name| self.sources.remove(&name).is_some())
    }

    pub(crate) fn finish(&mut self, source: &[u8]) {
        if let Some(progress) = self.sources.get_mut(source) {
            progress.is_finished = true;
        }
    }
}

/// Returns whether a mark is inconsistent in itself or with the number of its events.
pub(crate) fn is_invalid_mark(mark: &stored::ImportMark, events: usize) -> bool {
    mark.lines.len() != events
        || mark.first_line == 0
        || mark.last_line < mark.first_line
        || mark.source.len() > SOURCE_BYTES_MAX
        || mark.prefix_hash.len() > SOURCE_BYTES_MAX
        || mark
            .lines
            .iter()
            .any(|line| u64::from(*line) > mark.last_line - mark.first_line)
}
