//! The outcomes of a chunk's records.

use std::collections::BTreeMap;

use ringtail_proto::{DropReason, Event};
use ringtail_table::TableError;

use super::digest::event_digest;
use crate::IgnoredFields;

/// The maximum number of errors, and of warnings, that are described.
const PROBLEMS_MAX: usize = 20;

/// The number of records with each outcome, and the first problems.
#[derive(Debug, Default)]
pub struct RecordTally {
    /// The number of records that became events.
    pub events: u64,
    /// The wrapping sum of the hashes of those events.
    pub digest: u64,
    /// The number of the other records for each reason.
    pub skipped: BTreeMap<&'static str, u64>,
    /// The first invalid records.
    pub errors: Vec<TableError>,
    /// The first records that lost a field or needed an assumption.
    pub warnings: Vec<TableError>,
}

/// The reason why a record does not become an event.
pub(super) enum RecordRejection {
    Skipped(&'static str),
    Invalid(String),
    /// The record is a warning about another one, and is not counted.
    Warning(String),
}

impl From<String> for RecordRejection {
    fn from(cause: String) -> Self {
        Self::Invalid(cause)
    }
}

impl RecordTally {
    /// Returns the number of all records.
    #[must_use]
    pub fn records(&self) -> u64 {
        self.events + self.skipped.values().sum::<u64>()
    }

    /// Returns the number of invalid records.
    #[must_use]
    pub fn invalid(&self) -> u64 {
        self.skipped
            .get(DropReason::Malformed.name())
            .copied()
            .unwrap_or(0)
    }

    pub(super) fn count(&mut self, event: &Event) {
        self.events += 1;
        self.digest = self.digest.wrapping_add(event_digest(event));
    }

    pub(super) fn reject(&mut self, line: u64, rejection: RecordRejection) {
        let reason = match rejection {
            RecordRejection::Skipped(reason) => reason,
            RecordRejection::Warning(cause) => {
                if self.warnings.len() < PROBLEMS_MAX {
                    self.warnings.push(TableError::new(line, cause));
                }
                return;
            }
            RecordRejection::Invalid(cause) => {
                if self.errors.len() < PROBLEMS_MAX {
                    self.errors.push(TableError::new(line, cause));
                }
                DropReason::Malformed.name()
            }
        };
        *self.skipped.entry(reason).or_default() += 1;
    }

    pub(super) fn warn(&mut self, line: u64, ignored: IgnoredFields) {
        if !ignored.is_empty() && self.warnings.len() < PROBLEMS_MAX {
            self.warnings.push(TableError::new(
                line,
                format!("these fields were ignored in whole or in part: {ignored}"),
            ));
        }
    }
}
