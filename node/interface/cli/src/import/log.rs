//! The import of one log into a site.

use std::borrow::Cow;

use indicatif::ProgressBar;
use reqwest::StatusCode;
use ringtail_access_log::{ImportPosition, default_source};
use ringtail_api_model::{FinishedImport, ImportPositionDocument, ImportReference};
use serde::de::DeserializeOwned;

use super::super::{
    client::{Client, Reply, encoded, json_body},
    output::print_note,
};
use super::{
    chunks::{Chunk, ChunkReader, PrefixMatch},
    counts::{ImportCounts, parse_counts},
    retry::RetryPolicy,
    source_file::{SourceFile, file_name},
};
use crate::exit::{ExitError, ExitKind};

/// The maximum number of different logs that have the same first line.
const SAME_FIRST_LINE_MAX: usize = 20;
/// The maximum length of a name that gets a suffix. A node accepts names of up to 128 bytes.
const NAME_BYTES_MAX: usize = 90;

/// One or more files that are read as a single log.
pub(super) struct Log<'a> {
    name: Option<&'a str>,
    /// The name in the list of imports, or `None` if the server has no such list.
    label: Option<String>,
    chunks: ChunkReader,
}

impl<'a> Log<'a> {
    pub(super) fn new(name: Option<&'a str>, files: Vec<SourceFile>) -> Self {
        Self {
            name,
            label: name
                .map(str::to_owned)
                .or_else(|| files.first().map(|file| file_name(&file.path))),
            chunks: ChunkReader::new(files),
        }
    }
}

/// The client and the options for importing logs.
pub(super) struct LogImporter<'a> {
    pub(super) client: &'a Client,
    pub(super) progress: &'a ProgressBar,
    pub(super) retries: RetryPolicy,
    pub(super) format: Option<&'a str>,
    pub(super) all_hosts: bool,
    pub(super) is_dry_run: bool,
}

impl LogImporter<'_> {
    /// Imports the lines of a log that the site does not have yet.
    pub(super) async fn import(
        &self,
        site: &str,
        log: &mut Log<'_>,
    ) -> Result<ImportCounts, ExitError> {
        let Some(first) = log.chunks.first_line()? else {
            return Ok(ImportCounts::default());
        };
        let mut counts = ImportCounts::default();
        let Some((source, server)) = self.find_resume_point(site, log, &first).await? else {
            counts.add_already_imported(log.chunks.position().lines);
            return Ok(counts);
        };
        counts.add_already_imported(server.lines);
        let mut is_changed = false;
        while let Some(chunk) = log.chunks.next()? {
            self.progress.set_position(log.chunks.bytes_read());
            counts.add(
                self.send_chunk(site, &source, &mut log.label, chunk)
                    .await?,
            );
            is_changed = true;
        }
        if log.chunks.is_last_line_unfinished() {
            counts.add_unfinished();
        }
        if is_changed && !self.is_dry_run {
            self.post::<FinishedImport>("/api/v1/imports/finish", site, &source)
                .await?;
        }
        Ok(counts)
    }

    /// Imports a chunk. After a temporary failure, it continues at the position that the server has reached.
    async fn send_chunk(
        &self,
        site: &str,
        source: &str,
        label: &mut Option<String>,
        mut chunk: Chunk,
    ) -> Result<ImportCounts, ExitError> {
        let mut counts = ImportCounts::default();
        let mut is_interrupted = false;
        while chunk.lines > 0 {
            let mut path = self.chunk_path(site, source, &chunk);
            path.extend(
                label
                    .iter()
                    .map(|label| format!("&name={}", encoded(label))),
            );
            let body = (chunk.bytes.clone(), "application/octet-stream");
            let conflict = match self.client.try_post(&path, body).await {
                Ok(reply) => {
                    self.retries.record_progress();
                    counts.add(parse_counts(reply.body, chunk.lines));
                    break;
                }
                // Older nodes reject the parameter.
                Err(failure)
                    if label.is_some()
                        && failure.error.message.contains("unknown field `name`") =>
                {
                    *label = None;
                    continue;
                }
                // Spooled lines of an earlier attempt can advance the position at any time.
                Err(failure) if is_interrupted && failure.status == Some(StatusCode::CONFLICT) => {
                    Some(failure.error)
                }
                Err(failure) => {
                    self.retries.wait(failure).await?;
                    None
                }
            };
            if self.is_dry_run {
                continue;
            }
            is_interrupted = true;
            match (chunk.skip_to(self.start(site, source).await?), conflict) {
                (Some(0), Some(conflict)) => return Err(conflict),
                (Some(0), None) => {}
                (Some(lines), _) => {
                    self.retries.record_progress();
                    counts.add_unreported(lines);
                }
                (None, _) => {
                    let message = format!(
                        "another command has continued the import {source}; run this one again"
                    );
                    return Err(ExitError::new(ExitKind::Rejected, message));
                }
            }
        }
        Ok(counts)
    }

    fn chunk_path(&self, site: &str, source: &str, chunk: &Chunk) -> String {
        let mut path = format!(
            "/api/v1/imports/lines?site={}&source={}&after_line={}&after_hash={}",
            encoded(site),
            encoded(source),
            chunk.after.lines,
            chunk.after.hash_text(),
        );
        if chunk.context_lines > 0 {
            path = format!("{path}&recalled_lines={}", chunk.context_lines);
        }
        if let Some(format) = self.format {
            path = format!("{path}&format={}", encoded(format));
        }
        if self.all_hosts {
            path.push_str("&all_hosts=true");
        }
        if self.is_dry_run {
            path.push_str("&dry_run=true");
        }
        path
    }

    /// Calls an idempotent route of an import, retrying after temporary failures.
    async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        site: &str,
        source: &str,
    ) -> Result<Reply<T>, ExitError> {
        let body = ImportReference {
            site: site.to_owned(),
            source: source.to_owned(),
        };
        loop {
            match self.client.try_post(path, json_body(&body)?).await {
                Ok(reply) => return Ok(reply),
                Err(failure) => self.retries.wait(failure).await?,
            }
        }
    }

    /// Finds the log's source name and import position, and advances the log to that position. Returns `None` if the
    /// site already has more lines than the log.
    async fn find_resume_point(
        &self,
        site: &str,
        log: &mut Log<'_>,
        first: &[u8],
    ) -> Result<Option<(String, ImportPosition)>, ExitError> {
        for source in candidate_names(log.name, first, self.all_hosts) {
            let server = self.start(site, &source).await?;
            self.retries.record_progress();
            match log.chunks.skip(server)? {
                PrefixMatch::Complete => return Ok(Some((source, server))),
                // Unnamed logs with the same first line are the same log; only a given name can cover several logs.
                PrefixMatch::Shorter if log.name.is_none() => {
                    print_note(&format!(
                        "nothing to import: the file has {} lines, and the import {source} is already at line {}",
                        log.chunks.position().lines,
                        server.lines
                    ));
                    return Ok(None);
                }
                PrefixMatch::Shorter | PrefixMatch::Different => log.chunks.rewind()?,
            }
        }
        let message = format!(
            "{SAME_FIRST_LINE_MAX} other logs have the same first line; give this log its own name with --source"
        );
        Err(ExitError::new(ExitKind::Rejected, message))
    }

    /// Starts or resumes an import and returns its position.
    async fn start(&self, site: &str, source: &str) -> Result<ImportPosition, ExitError> {
        let reply = self
            .post::<ImportPositionDocument>("/api/v1/imports", site, source)
            .await?;
        let (mark, lines) = (reply.json, reply.body.line);
        let hash = hex::decode(reply.body.hash).ok();
        match hash.and_then(|bytes| <[u8; 32]>::try_from(bytes).ok()) {
            Some(hash) => Ok(ImportPosition { lines, hash }),
            _ => Err(ExitError::failure(format!(
                "the server returned an invalid import position: {mark}"
            ))),
        }
    }
}

/// Returns the candidate source names of a log. A given name belongs to the first log that used it; later logs with
/// that name are distinguished by their first lines.
fn candidate_names(
    given: Option<&str>,
    first: &[u8],
    all_hosts: bool,
) -> impl Iterator<Item = String> {
    let line_hash = default_source(first);
    // An import of all hosts needs its own name, because the lines of other hosts were skipped before.
    let hosts = if all_hosts { "~all" } else { "" };
    let (first, base) = match given {
        None => (None, format!("{line_hash}{hosts}")),
        Some(name) => {
            let short = match name.len() {
                ..=NAME_BYTES_MAX => Cow::Borrowed(name),
                _ => Cow::Owned(default_source(name.as_bytes())),
            };
            (
                Some(format!("{name}{hosts}")),
                format!("{short}~{line_hash}{hosts}"),
            )
        }
    };
    let numbered = (2..=SAME_FIRST_LINE_MAX).map({
        let base = base.clone();
        move |number| format!("{base}~{number}")
    });
    first.into_iter().chain([base]).chain(numbered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidate_names_start_with_the_original_name() {
        let check = |given: Option<&str>, all_hosts: bool, expected: &[&str]| {
            let names: Vec<String> = candidate_names(given, b"a", all_hosts).take(3).collect();
            assert_eq!(names, expected);
        };
        check(
            None,
            false,
            &[
                "17762fddd969a453",
                "17762fddd969a453~2",
                "17762fddd969a453~3",
            ],
        );
        check(
            Some("web"),
            false,
            &["web", "web~17762fddd969a453", "web~17762fddd969a453~2"],
        );
        check(
            Some("web"),
            true,
            &[
                "web~all",
                "web~17762fddd969a453~all",
                "web~17762fddd969a453~all~2",
            ],
        );
        let long = "x".repeat(128);
        assert!(
            candidate_names(Some(&long), b"a", false)
                .skip(1)
                .all(|name| name.len() <= 128)
        );
    }
}
