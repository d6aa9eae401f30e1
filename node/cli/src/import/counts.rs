//! What an import did.

use std::{cmp::Reverse, collections::BTreeMap};

use ringtail_api_model::ImportChunkReceipt;
use serde::Serialize;
use serde_json::json;

use super::super::output::{Output, remark, table};
use crate::exit::ExitError;

/// With fewer lines, some that are not understood are no reason to fail a log that was understood before.
const LINES_MIN: u64 = 100;
/// Reasons that tell nothing about whose pages a log has.
const OF_NOBODY: [&str; 6] = [
    OTHER_HOST,
    "blank",
    "comment",
    "malformed",
    "not_a_pageview",
    "too_long",
];
const OTHER_HOST: &str = "other_host";
/// Other hosts that are shown, those with the most lines.
const HOSTS_SHOWN_MAX: usize = 10;

/// What became of the lines of a log.
#[derive(Default, Serialize)]
pub(super) struct Counts {
    lines: u64,
    accepted: u64,
    duplicates: u64,
    dropped: BTreeMap<String, u64>,
    /// A last line that is still being written waits for the next import.
    #[serde(skip_serializing_if = "is_zero")]
    unfinished: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    other_hosts: BTreeMap<String, u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_unread: Option<Unread>,
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
const fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The first line that was not understood.
#[derive(Serialize)]
struct Unread {
    line: u64,
    text: String,
}

/// What the server says of so many lines.
pub(super) fn counts_of(answer: ImportChunkReceipt, lines: u64) -> Counts {
    Counts {
        lines,
        accepted: answer.accepted,
        duplicates: answer.duplicates,
        dropped: answer.dropped,
        unfinished: 0,
        form: answer.form,
        other_hosts: answer.other_hosts,
        first_unread: answer.first_unread.map(|first| Unread {
            line: first.line,
            text: first.text,
        }),
    }
}

impl Counts {
    pub(super) fn add(&mut self, other: Self) {
        self.lines += other.lines;
        self.accepted += other.accepted;
        self.duplicates += other.duplicates;
        self.unfinished += other.unfinished;
        for (reason, count) in other.dropped {
            *self.dropped.entry(reason).or_default() += count;
        }
        for (host, count) in other.other_hosts {
            *self.other_hosts.entry(host).or_default() += count;
        }
        self.form = self.form.take().or(other.form);
        self.first_unread = self.first_unread.take().or(other.first_unread);
    }

    /// Notes that the last line waits for its end.
    pub(super) fn leave_unfinished(&mut self) {
        self.unfinished += 1;
    }

    /// Adds lines that the server had before.
    pub(super) fn know(&mut self, lines: u64) {
        self.lines += lines;
        self.duplicates += lines;
    }

    fn dropped_for(&self, reasons: &[&str]) -> u64 {
        let count = |reason: &&str| self.dropped.get(*reason).copied().unwrap_or(0);
        reasons.iter().map(count).sum()
    }

    /// True when all pages are of other hosts.
    fn is_of_others(&self) -> bool {
        let is_own = |reason: &String| !OF_NOBODY.contains(&reason.as_str());
        let is_any_own = self.dropped.keys().any(is_own);
        self.accepted + self.duplicates == 0 && !is_any_own && self.dropped_for(&[OTHER_HOST]) > 0
    }

    /// Why the import failed, if little of it was understood or is the site's.
    pub(super) fn complaint(&self, site: &str) -> Option<String> {
        if self.is_of_others() {
            let hosts: Vec<&str> = self.main_hosts().map(|(host, _)| host).take(5).collect();
            return Some(format!(
                "no page is of {site}, the log is of {}: name its site, or count all with --all-hosts",
                hosts.join(", ")
            ));
        }
        let first = self.first_unread.as_ref()?;
        let said =
            self.lines - self.duplicates.min(self.lines) - self.dropped_for(&["blank", "comment"]);
        let unread = self.dropped_for(&["malformed", "too_long"]);
        (said >= LINES_MIN && unread * 4 > said * 3).then(|| {
            format!(
                "{unread} of {said} lines are not understood, the first is line {}: `{}`; the log began as {}",
                first.line,
                first.text,
                self.form.as_deref().unwrap_or("no known form")
            )
        })
    }

    fn rows(&self) -> Vec<Vec<String>> {
        let row = |name: String, count: u64| vec![name, count.to_string()];
        let form = self.form.iter();
        let form = form.map(|form| vec!["form".to_owned(), form.clone()]);
        let mut rows: Vec<Vec<String>> = form.collect();
        rows.extend([
            row("lines".to_owned(), self.lines),
            row("accepted".to_owned(), self.accepted),
            row("duplicates".to_owned(), self.duplicates),
        ]);
        if self.unfinished > 0 {
            rows.push(row("unfinished".to_owned(), self.unfinished));
        }
        let dropped = self.dropped.iter();
        rows.extend(dropped.map(|(reason, count)| row(format!("dropped: {reason}"), *count)));
        let hosts = self.main_hosts();
        rows.extend(hosts.map(|(host, count)| row(format!("of host {host}"), count)));
        rows
    }

    /// The other hosts with the most lines, and how many those are.
    fn main_hosts(&self) -> impl Iterator<Item = (&str, u64)> {
        let hosts = self.other_hosts.iter();
        let mut hosts: Vec<_> = hosts.map(|(host, lines)| (host.as_str(), *lines)).collect();
        hosts.sort_by_key(|(_, lines)| Reverse(*lines));
        hosts.into_iter().take(HOSTS_SHOWN_MAX)
    }

    /// Prints the counts, and what there is to know about lines that were left out.
    pub(super) fn print(&self, output: Output, is_trial: bool) -> Result<(), ExitError> {
        if let Some(unread) = &self.first_unread {
            remark(&format!(
                "not understood: line {}: {}",
                unread.line, unread.text
            ));
        }
        if !self.other_hosts.is_empty() && !self.is_of_others() {
            remark(
                "pages of other hosts are left out: import them with the --site that they belong to, or all with --all-hosts",
            );
        }
        let title = if is_trial { "would import" } else { "import" };
        output.print(&json!(self), |_| table(&[title, "count"], &self.rows()))
    }
}
