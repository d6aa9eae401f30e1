//! `ringtail import …`: reads files in chunks of complete lines and sends them to a node, resuming where the last
//! import stopped.

mod chunks;
mod compression;
mod counts;
mod encoding;
mod last_line;
mod log;
mod objects;
mod recent;
mod retry;
mod source_file;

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
    let Command::AccessLog(arguments) = arguments.command;
    let files = arguments.files.iter();
    let files = files
        .map(|path| SourceFile::open(path))
        .collect::<Result<Vec<_>, _>>()?;
    let progress = progress_bar(&files);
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

fn progress_bar(files: &[SourceFile]) -> ProgressBar {
    let total: Option<u64> = files.iter().map(SourceFile::size).sum();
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
