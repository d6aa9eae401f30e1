//! The result counts of an import.

use std::{cmp::Reverse, collections::BTreeMap};

use ringtail_api_model::ImportChunkReceipt;
use serde::Serialize;
use serde_json::json;

use super::super::output::{Output, print_note, table};
use crate::exit::ExitError;

/// The minimum number of lines before parse errors can fail a log that was parsed successfully before.
const LINES_MIN: u64 = 100;
/// Drop reasons that do not show that a log has page views of this site.
const NON_SITE_REASONS: [&str; 6] = [
    OTHER_HOST,
    "blank",
    "comment",
    "malformed",
    "not_a_pageview",
    "too_long",
];
const OTHER_HOST: &str = "other_host";
/// The maximum number of other hosts that are shown, starting with those with the most lines.
const HOSTS_SHOWN_MAX: usize = 10;

/// The number of a log's lines with each outcome.
#[derive(Default, Serialize)]
pub(super) struct ImportCounts {
    lines: u64,
    accepted: u64,
    duplicates: u64,
    dropped: BTreeMap<String, u64>,
    /// The number of last lines that are still being written and are left for the next import.
    #[serde(skip_serializing_if = "is_zero")]
    unfinished: u64,
    /// The number of lines that were imported by a request whose response, with their outcomes, was lost.
    #[serde(skip_serializing_if = "is_zero")]
    unreported: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    other_hosts: BTreeMap<String, u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_unread: Option<UnparsedLine>,
}

#[allow(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde requires this signature"
)]
const fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The first line that could not be parsed.
#[derive(Serialize)]
struct UnparsedLine {
    line: u64,
    text: String,
}

/// Parses the server's response to a chunk of `lines` lines.
pub(super) fn parse_counts(response: ImportChunkReceipt, lines: u64) -> ImportCounts {
    ImportCounts {
        lines,
        accepted: response.accepted,
        duplicates: response.duplicates,
        dropped: response.dropped,
        unfinished: 0,
        unreported: 0,
        form: response.form,
        other_hosts: response.other_hosts,
        first_unread: response.first_unread.map(|first| UnparsedLine {
            line: first.line,
            text: first.text,
        }),
    }
}

impl ImportCounts {
    pub(super) fn add(&mut self, other: Self) {
        self.lines += other.lines;
        self.accepted += other.accepted;
        self.duplicates += other.duplicates;
        self.unfinished += other.unfinished;
        self.unreported += other.unreported;
        for (reason, count) in other.dropped {
            *self.dropped.entry(reason).or_default() += count;
        }
        for (host, count) in other.other_hosts {
            *self.other_hosts.entry(host).or_default() += count;
        }
        self.form = self.form.take().or(other.form);
        self.first_unread = self.first_unread.take().or(other.first_unread);
    }

    /// Records that the last line is unfinished.
    pub(super) fn add_unfinished(&mut self) {
        self.unfinished += 1;
    }

    /// Adds lines that the server had already imported.
    pub(super) fn add_already_imported(&mut self, lines: u64) {
        self.lines += lines;
        self.duplicates += lines;
    }

    /// Adds lines that were imported by a failed request.
    pub(super) fn add_unreported(&mut self, lines: u64) {
        self.lines += lines;
        self.unreported += lines;
    }

    fn dropped_for(&self, reasons: &[&str]) -> u64 {
        let count = |reason: &&str| self.dropped.get(*reason).copied().unwrap_or(0);
        reasons.iter().map(count).sum()
    }

    /// Returns true if all page views belong to other hosts.
    fn has_only_other_hosts(&self) -> bool {
        let is_own = |reason: &String| !NON_SITE_REASONS.contains(&reason.as_str());
        let is_any_own = self.dropped.keys().any(is_own);
        self.accepted + self.duplicates + self.unreported == 0
            && !is_any_own
            && self.dropped_for(&[OTHER_HOST]) > 0
    }

    /// Returns an error message if most lines could not be parsed or no page view belongs to the site.
    pub(super) fn failure_message(&self, site: &str) -> Option<String> {
        if self.has_only_other_hosts() {
            let hosts: Vec<&str> = self.top_hosts().map(|(host, _)| host).take(5).collect();
            return Some(format!(
                "the log has no page views of {site}, only of {}; pass that site with --site, or count all \
                 hosts with --all-hosts",
                hosts.join(", ")
            ));
        }
        let first = self.first_unread.as_ref()?;
        let considered = self.lines
            - (self.duplicates + self.unreported).min(self.lines)
            - self.dropped_for(&["blank", "comment"]);
        let unparsed = self.dropped_for(&["malformed", "too_long"]);
        (considered >= LINES_MIN && unparsed * 4 > considered * 3).then(|| {
            format!(
                "{unparsed} of {considered} lines could not be parsed, starting with line {}: `{}`; the \
                 format of the first lines was {}",
                first.line,
                first.text,
                self.form.as_deref().unwrap_or("not recognised")
            )
        })
    }

    fn rows(&self) -> Vec<Vec<String>> {
        let row = |name: String, count: u64| vec![name, count.to_string()];
        let format = self.form.iter();
        let format = format.map(|format| vec!["form".to_owned(), format.clone()]);
        let mut rows: Vec<Vec<String>> = format.collect();
        rows.extend([
            row("lines".to_owned(), self.lines),
            row("accepted".to_owned(), self.accepted),
            row("duplicates".to_owned(), self.duplicates),
        ]);
        if self.unfinished > 0 {
            rows.push(row("unfinished".to_owned(), self.unfinished));
        }
        if self.unreported > 0 {
            rows.push(row(
                "imported, outcome unreported".to_owned(),
                self.unreported,
            ));
        }
        let dropped = self.dropped.iter();
        rows.extend(dropped.map(|(reason, count)| row(format!("dropped: {reason}"), *count)));
        let hosts = self.top_hosts();
        rows.extend(hosts.map(|(host, count)| row(format!("other host: {host}"), count)));
        rows
    }

    /// Returns the other hosts with the most lines, with their line counts.
    fn top_hosts(&self) -> impl Iterator<Item = (&str, u64)> {
        let hosts = self.other_hosts.iter();
        let mut hosts: Vec<_> = hosts.map(|(host, lines)| (host.as_str(), *lines)).collect();
        hosts.sort_by_key(|(_, lines)| Reverse(*lines));
        hosts.into_iter().take(HOSTS_SHOWN_MAX)
    }

    /// Prints the counts, with notes about skipped lines.
    pub(super) fn print(&self, output: Output, is_dry_run: bool) -> Result<(), ExitError> {
        if let Some(unparsed) = &self.first_unread {
            print_note(&format!(
                "could not parse line {}: {}",
                unparsed.line, unparsed.text
            ));
        }
        if !self.other_hosts.is_empty() && !self.has_only_other_hosts() {
            print_note(
                "page views of other hosts were skipped; import them with their own --site, or count all \
                 hosts with --all-hosts",
            );
        }
        let title = if is_dry_run { "would import" } else { "import" };
        output.print(&json!(self), |_| table(&[title, "count"], &self.rows()))
    }
}
