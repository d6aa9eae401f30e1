//! What became of the lines of a chunk.

use std::collections::BTreeMap;

use ringtail_api_model::{ImportChunkReceipt, UnparsedLineDocument};
use ringtail_gateway::LineSkipReason;
use ringtail_proto::{DropReason, Verdict};

/// What became of a chunk's lines.
#[derive(Debug, Default)]
pub struct ImportCounts {
    accepted: u64,
    duplicates: u64,
    dropped: BTreeMap<&'static str, u64>,
    /// The form of the lines.
    pub(super) form: Option<&'static str>,
    /// Lines of other hosts, which are left out.
    pub(super) other_hosts: BTreeMap<String, u64>,
    /// The first line that has no known form.
    pub(super) first_unread: Option<UnparsedLineDocument>,

    pub(super) unread: u64,
    /// Lines that say something about a request.
    pub(super) said: u64,
}

impl ImportCounts {
    pub(super) fn drop(&mut self, reason: DropReason) {
        self.leave_out(LineSkipReason::Dropped(reason));
    }

    pub(super) fn leave_out(&mut self, reason: LineSkipReason) {
        *self.dropped.entry(reason.name()).or_default() += 1;
    }

    pub(super) fn count(&mut self, verdict: Verdict) {
        match verdict {
            Verdict::Accepted | Verdict::Late => self.accepted += 1,
            Verdict::Duplicate => self.duplicates += 1,
            Verdict::Dropped(reason) => self.drop(reason),
        }
    }

    /// What is wrong with the beginning of a log of which little is understood: less than a quarter.
    pub(super) fn complaint(&self) -> Option<String> {
        let first = self.first_unread.as_ref()?;
        let (read, said) = (self.said - self.unread, self.said);
        let lack = first.lack.iter().map(|lack| format!(", which has {lack}"));
        (read * 4 < said).then(|| {
            format!(
                "{read} of {said} lines are understood, the first that is not is line {}: `{}`{}; expected are common or \
                 combined lines, JSON, W3C extended, CSV, or logs of load balancers and buckets: tell any other form with \
                 --format",
                first.line,
                first.text,
                lack.collect::<String>()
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
