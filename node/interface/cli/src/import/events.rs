//! `ringtail import events`: uploads files of events, which the server parses.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use clap::Args;
use ringtail_api_model::{EventChunkReceipt, LineProblemDocument};
use serde::Serialize;
use serde_json::json;

use super::{
    file_window::FileWindow,
    progress_bar,
    retry::RetryPolicy,
    source_file::{cannot_read, file_name},
};
use crate::{
    client::{Client, encoded},
    exit::{ExitError, ExitKind},
    output::{Output, print_note, table},
};

/// The maximum number of errors, and of warnings, that are shown.
const PROBLEMS_MAX: usize = 100;

#[derive(Args)]
pub(super) struct EventFiles {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The order of day and month, if the file's dates do not show it.
    #[arg(long, value_name = "ORDER", value_parser = ["dmy", "mdy"])]
    date_order: Option<String>,
    /// The decimal mark, if the file's numbers do not show it.
    #[arg(long, value_name = "MARK", value_parser = ["point", "comma"])]
    decimal_mark: Option<String>,
    /// The currency of amounts without one. Defaults to the site's currency.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Show the counts without storing anything.
    #[arg(long)]
    dry_run: bool,
    /// The files to import; `-` is standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
}

/// The sum of all receipts.
#[derive(Default, Serialize)]
struct EventCounts {
    imports: Vec<String>,
    formats: BTreeSet<String>,
    accepted: u64,
    duplicates: u64,
    dropped: BTreeMap<String, u64>,
    errors: BTreeSet<FileProblem>,
    warnings: BTreeSet<FileProblem>,
    ignored_columns: BTreeSet<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct FileProblem {
    file: String,
    line: u64,
    cause: String,
}

pub(super) async fn run(
    arguments: &EventFiles,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let mut counts = EventCounts::default();
    for path in &arguments.files {
        if let Err(mut error) = arguments.upload(path, client, &mut counts).await {
            if counts.accepted > 0 && !arguments.dry_run {
                error.message += &format!(
                    "; {} events were imported before that (see `ringtail import list`)",
                    counts.accepted
                );
            }
            return Err(error);
        }
    }
    counts.print(output, arguments.dry_run)?;
    let invalid = counts.dropped.get("malformed").copied().unwrap_or(0);
    let records = counts.accepted + counts.duplicates + counts.dropped.values().sum::<u64>();
    if invalid * 4 > records * 3 {
        Err(ExitError::new(
            ExitKind::Rejected,
            format!("{invalid} of {records} records are invalid"),
        ))
    } else {
        Ok(())
    }
}

impl EventFiles {
    async fn upload(
        &self,
        path: &Path,
        client: &Client,
        counts: &mut EventCounts,
    ) -> Result<(), ExitError> {
        let mut window = FileWindow::open(path).map_err(|error| cannot_read(path, &error))?;
        let (name, progress) = (file_name(path), progress_bar(Some(window.size)));
        let retries = RetryPolicy::new(progress.clone());
        let (mut offset, mut cursor) = (0, None);
        loop {
            let (chunk, is_last) = window
                .chunk(offset)
                .map_err(|error| cannot_read(path, &error))?;
            let url = self.url(&name, is_last, cursor.as_deref());
            let mut receipt: EventChunkReceipt = match client
                .try_post(&url, (chunk.to_vec(), "application/octet-stream"))
                .await
            {
                Ok(reply) => reply.body,
                Err(mut failure) => {
                    failure.error.message.insert_str(0, &format!("{name}: "));
                    retries.wait(failure).await?;
                    continue;
                }
            };
            retries.record_progress();
            progress.set_position(window.bytes_read());
            let next = receipt.next.take();
            counts.add(&name, receipt);
            let Some(next) = next else {
                progress.finish_and_clear();
                return Ok(());
            };
            (offset, cursor) = (next.offset, Some(next.cursor));
        }
    }

    fn url(&self, name: &str, is_last: bool, cursor: Option<&str>) -> String {
        let parameters = [
            ("site", Some(self.site.as_str())),
            ("name", Some(name)),
            ("cursor", cursor),
            ("date_order", self.date_order.as_deref()),
            ("decimal_mark", self.decimal_mark.as_deref()),
            ("currency", self.currency.as_deref()),
        ];
        let mut url = format!(
            "/api/v1/imports/events?last={is_last}&dry_run={}",
            self.dry_run
        );
        url.extend(
            parameters
                .into_iter()
                .filter_map(|(key, value)| Some(format!("&{key}={}", encoded(value?)))),
        );
        url
    }
}

impl EventCounts {
    fn add(&mut self, file: &str, receipt: EventChunkReceipt) {
        self.imports
            .extend(receipt.import.filter(|id| !self.imports.contains(id)));
        self.formats.insert(receipt.format);
        self.accepted += receipt.accepted;
        self.duplicates += receipt.duplicates;
        for (reason, count) in receipt.dropped {
            *self.dropped.entry(reason).or_default() += count;
        }
        for (known, new) in [
            (&mut self.errors, receipt.errors),
            (&mut self.warnings, receipt.warnings),
        ] {
            let new = new.into_iter().take(PROBLEMS_MAX - known.len());
            known.extend(new.map(|LineProblemDocument { line, cause }| FileProblem {
                file: file.to_owned(),
                line,
                cause,
            }));
        }
        self.ignored_columns.extend(receipt.ignored_columns);
    }

    fn print(&self, output: Output, is_dry_run: bool) -> Result<(), ExitError> {
        for (label, problems) in [("skipped", &self.errors), ("warning", &self.warnings)] {
            for FileProblem { file, line, cause } in problems {
                print_note(&format!("{label}: {file}: line {line}: {cause}"));
            }
        }
        if !self.ignored_columns.is_empty() {
            let names = Vec::from_iter(self.ignored_columns.iter().cloned());
            print_note(&format!("ignored columns: {}", names.join(", ")));
        }
        let row = |name: &str, value: &dyn ToString| vec![name.to_owned(), value.to_string()];
        let mut rows: Vec<_> = self.imports.iter().map(|id| row("id", id)).collect();
        rows.extend(self.formats.iter().map(|format| row("format", format)));
        rows.extend([
            row("accepted", &self.accepted),
            row("duplicates", &self.duplicates),
        ]);
        rows.extend(
            self.dropped
                .iter()
                .map(|(reason, count)| row(&format!("dropped: {reason}"), count)),
        );
        let title = if is_dry_run { "would import" } else { "import" };
        output.print(&json!(self), |_| table(&[title, "value"], &rows))
    }
}
