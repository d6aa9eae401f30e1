//! `ringtail import …`: sends files to a node in chunks, and lists and undoes the imports.

mod chunks;
mod compression;
mod counts;
mod encoding;
mod events;
mod file_window;
mod history;
mod last_line;
mod log;
mod objects;
mod recent;
mod retry;
mod source_file;
mod totals;
mod totals_upload;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use indicatif::{ProgressBar, ProgressStyle};

use self::{
    counts::ImportCounts,
    log::{Log, LogImporter},
    retry::RetryPolicy,
    source_file::SourceFile,
};
use super::{client::Client, output::Output};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct ImportArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Import access logs with their original times, counting each line once. The format is detected automatically:
    /// common, combined, JSON, W3C extended (IIS, CloudFront), load balancers or storage buckets. Files may be
    /// compressed with gzip, bzip2, xz or zstd.
    AccessLog(AccessLog),
    /// Import events or orders of any age, counting each once. The format is detected automatically: JSON lines in the
    /// shape of /api/v1/events, Ringtail's export, CSV of events or orders, or GA4's BigQuery export. Files may be
    /// compressed.
    Events(events::EventFiles),
    /// Import daily totals from Plausible's full export, or from the visitors.csv of its dashboard.
    Plausible(totals::TotalsArguments),
    /// Import daily totals from CSV exports of Google Analytics 4 that have the dimension Date or Nth day.
    Ga4(totals::TotalsArguments),
    /// List a site's imports, newest first.
    List(history::ListArguments),
    /// Remove the data of an import. The file can then be imported again.
    Undo(history::UndoArguments),
}

#[derive(Args)]
struct AccessLog {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The name under which the import can be resumed. Defaults to a hash of the first line. If it is set, all files
    /// are read as one log.
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// A custom line format, in the syntax of Apache's LogFormat or nginx's log_format.
    #[arg(long, value_name = "FORMAT")]
    format: Option<String>,
    /// Count the lines of all hosts for this site. By default, lines of other hosts are skipped.
    #[arg(long)]
    all_hosts: bool,
    /// Show the counts without storing anything.
    #[arg(long)]
    dry_run: bool,
    /// The files to import; `-` is standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
}

pub(super) async fn run(
    arguments: ImportArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::AccessLog(arguments) => import_logs(arguments, client, output).await,
        Command::Events(arguments) => events::run(&arguments, client, output).await,
        Command::Plausible(arguments) => totals::run("plausible", arguments, client, output).await,
        Command::Ga4(arguments) => totals::run("ga4", arguments, client, output).await,
        Command::List(arguments) => history::list(&arguments, client, output).await,
        Command::Undo(arguments) => history::undo(&arguments, client, output).await,
    }
}

async fn import_logs(
    arguments: AccessLog,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let files = arguments.files.iter();
    let files = files
        .map(|path| SourceFile::open(path))
        .collect::<Result<Vec<_>, _>>()?;
    let progress = progress_bar(files.iter().map(SourceFile::size).sum());
    let importer = LogImporter {
        client,
        progress: &progress,
        retries: RetryPolicy::new(progress.clone()),
        format: arguments.format.as_deref(),
        all_hosts: arguments.all_hosts,
        is_dry_run: arguments.dry_run,
    };
    let logs: Vec<Vec<SourceFile>> = match arguments.source {
        Some(_) => vec![files],
        None => files.into_iter().map(|file| vec![file]).collect(),
    };
    let mut counts = ImportCounts::default();
    for files in logs {
        let mut log = Log::new(arguments.source.as_deref(), files);
        counts.add(importer.import(&arguments.site, &mut log).await?);
    }
    progress.finish_and_clear();
    counts.print(output, arguments.dry_run)?;
    let failure = counts.failure_message(&arguments.site);
    failure.map_or(Ok(()), |failure| {
        Err(ExitError::new(ExitKind::Rejected, failure))
    })
}

fn progress_bar(total: Option<u64>) -> ProgressBar {
    let bar = match total {
        Some(total) => ProgressBar::new(total),
        None => ProgressBar::new_spinner(),
    };
    if let Ok(style) =
        ProgressStyle::with_template("importing {wide_bar} {bytes}/{total_bytes} {eta}")
    {
        bar.set_style(style);
    }
    bar
}
