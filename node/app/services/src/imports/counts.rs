//! The outcome counts of an imported chunk.

use std::collections::BTreeMap;

use ringtail_api_model::{ImportChunkReceipt, UnparsedLineDocument};
use ringtail_gateway::LineSkipReason;
use ringtail_proto::{DropReason, ErrorKind, Event, Verdict};
use ringtail_router::Submission;

use crate::error::ApiError;

/// The number of a chunk's lines by outcome.
#[derive(Debug, Default)]
pub struct ImportCounts {
    accepted: u64,
    duplicates: u64,
    dropped: BTreeMap<&'static str, u64>,
    /// The detected log format.
    pub(super) form: Option<&'static str>,
    /// The number of skipped lines for each foreign host.
    pub(super) other_hosts: BTreeMap<String, u64>,
    /// The first line that could not be parsed.
    pub(super) first_unread: Option<UnparsedLineDocument>,

    pub(super) unparsed_lines: u64,
    /// The number of lines that are neither blank nor comments.
    pub(super) request_lines: u64,
}

impl ImportCounts {
    pub(super) fn count_dropped(&mut self, reason: DropReason) {
        self.count_skipped(LineSkipReason::Dropped(reason));
    }

    pub(super) fn count_skipped(&mut self, reason: LineSkipReason) {
        *self.dropped.entry(reason.name()).or_default() += 1;
    }

    /// Waits for the verdicts of a submission and counts them.
    pub(super) async fn count_verdicts(&mut self, submission: Submission) -> Result<(), ApiError> {
        let verdicts = submission.applied().await?.verdicts().ok_or_else(|| {
            let message =
                "the lines were written, but their counts are unknown; query the import's position";
            ApiError::new(ErrorKind::InDoubt, message)
        })?;
        for verdict in verdicts {
            self.count(verdict);
        }
        Ok(())
    }

    /// Counts events as if none of them were a duplicate.
    pub(super) fn count_unsubmitted(&mut self, events: &[Event]) {
        for event in events {
            self.count(event.dropped.map_or(Verdict::Accepted, Verdict::Dropped));
        }
    }

    fn count(&mut self, verdict: Verdict) {
        match verdict {
            Verdict::Accepted | Verdict::Late => self.accepted += 1,
            Verdict::Duplicate => self.duplicates += 1,
            Verdict::Summary => {}
            Verdict::Dropped(reason) => self.count_dropped(reason),
        }
    }

    /// Returns an error message if less than a quarter of the lines could be parsed.
    pub(super) fn format_error(&self) -> Option<String> {
        let first = self.first_unread.as_ref()?;
        let (parsed, total) = (self.request_lines - self.unparsed_lines, self.request_lines);
        let missing = first
            .lack
            .iter()
            .map(|missing| format!(", which has {missing}"));
        (parsed * 4 < total).then(|| {
            format!(
                "only {parsed} of {total} lines could be parsed; the first failure is line {}: `{}`{}; \
                 supported formats are common, combined, JSON, W3C extended, CSV, and load balancer and \
                 bucket logs; specify any other with --format",
                first.line,
                first.text,
                missing.collect::<String>()
            )
        })
    }
}

impl From<ImportCounts> for ImportChunkReceipt {
    fn from(counts: ImportCounts) -> Self {
        let dropped = counts.dropped.into_iter();
        Self {
            accepted: counts.accepted,
            duplicates: counts.duplicates,
            dropped: dropped
                .map(|(reason, lines)| (reason.to_owned(), lines))
                .collect(),
            form: counts.form.map(str::to_owned),
            other_hosts: counts.other_hosts,
            first_unread: counts.first_unread,
        }
    }
}
