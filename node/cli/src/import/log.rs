//! One log on its way to a site.

use std::borrow::Cow;

use indicatif::ProgressBar;
use ringtail_access_log::{ImportPosition, default_source};
use ringtail_api_model::{FinishedImport, ImportPositionDocument, ImportReference};

use super::super::{
    client::{Client, encoded},
    output::remark,
};
use super::{
    chunks::{Chunks, Known},
    counts::{Counts, counts_of},
    source_file::SourceFile,
};
use crate::exit::{Exit, ExitError};

/// Logs that begin alike, or changed behind their first line.
const ALIKE_MAX: usize = 20;
/// A node takes names of up to 128 bytes.
const NAME_BYTES_MAX: usize = 90;

/// Some files that are read as one.
pub(super) struct Log<'a> {
    name: Option<&'a str>,
    chunks: Chunks,
}

impl<'a> Log<'a> {
    pub(super) fn new(name: Option<&'a str>, files: Vec<SourceFile>) -> Self {
        Self {
            name,
            chunks: Chunks::new(files),
        }
    }
}

/// How logs are read, and by whom.
pub(super) struct Reading<'a> {
    pub(super) client: &'a Client,
    pub(super) progress: &'a ProgressBar,
    pub(super) format: Option<&'a str>,
    pub(super) all_hosts: bool,
    pub(super) is_trial: bool,
}

impl Reading<'_> {
    /// Imports into a site what it lacks of a log.
    pub(super) async fn import(&self, site: &str, log: &mut Log<'_>) -> Result<Counts, ExitError> {
        let Some(first) = log.chunks.first_line()? else {
            return Ok(Counts::default());
        };
        let mut counts = Counts::default();
        let Some((source, mut server)) = self.find(site, log, &first).await? else {
            counts.know(log.chunks.position().lines);
            return Ok(counts);
        };
        counts.know(server.lines);
        let mut is_changed = false;
        while let Some(chunk) = log.chunks.next()? {
            self.progress.set_position(log.chunks.bytes_read());
            let mut path = format!(
                "/api/v1/imports/lines?site={}&source={}&after_line={}&after_hash={}",
                encoded(site),
                encoded(&source),
                server.lines,
                server.hash_text(),
            );
            if chunk.recalled > 0 {
                path = format!("{path}&recalled_lines={}", chunk.recalled);
            }
            if let Some(format) = self.format {
                path = format!("{path}&format={}", encoded(format));
            }
            if self.all_hosts {
                path.push_str("&all_hosts=true");
            }
            if self.is_trial {
                path.push_str("&dry_run=true");
            }
            let answer = self.client.post_bytes(&path, chunk.bytes).await?;
            counts.add(counts_of(answer.body, chunk.lines));
            server = log.chunks.position();
            is_changed = true;
        }
        if log.chunks.is_last_waiting() {
            counts.leave_unfinished();
        }
        if is_changed && !self.is_trial {
            let body = ImportReference {
                site: site.to_owned(),
                source,
            };
            self.client
                .post::<FinishedImport>("/api/v1/imports/finish", &body)
                .await?;
        }
        Ok(counts)
    }

    /// The name under which the site knows the log, and how far it has come; the log then stands there. None when the site
    /// has more of it already.
    async fn find(
        &self,
        site: &str,
        log: &mut Log<'_>,
        first: &[u8],
    ) -> Result<Option<(String, ImportPosition)>, ExitError> {
        for source in names(log.name, first, self.all_hosts) {
            let server = self.start(site, &source).await?;
            match log.chunks.skip(server)? {
                Known::Whole => return Ok(Some((source, server))),
                // Logs that begin alike are the same one; only a name can stand for several.
                Known::Shorter if log.name.is_none() => {
                    remark(&format!(
                        "the file has {} lines, the import {source} stands at line {}: nothing to add",
                        log.chunks.position().lines,
                        server.lines
                    ));
                    return Ok(None);
                }
                Known::Shorter | Known::Other => log.chunks.rewind()?,
            }
        }
        let message = format!(
            "{ALIKE_MAX} other logs begin with the same line: give this one its own --source"
        );
        Err(ExitError::new(Exit::Refused, message))
    }

    /// Where an import stands.
    async fn start(&self, site: &str, source: &str) -> Result<ImportPosition, ExitError> {
        let body = ImportReference {
            site: site.to_owned(),
            source: source.to_owned(),
        };
        let reply = self
            .client
            .post::<ImportPositionDocument>("/api/v1/imports", &body)
            .await?;
        let (mark, lines) = (reply.json, reply.body.line);
        let hash = hex::decode(reply.body.hash).ok();
        match hash.and_then(|bytes| <[u8; 32]>::try_from(bytes).ok()) {
            Some(hash) => Ok(ImportPosition { lines, hash }),
            _ => Err(ExitError::failure(format!(
                "the server's import position is not understood: {mark}"
            ))),
        }
    }
}

/// The names that a log may have. One that was given stands for the log that took it first; those that came under it later
/// are told apart by their first lines.
fn names(given: Option<&str>, first: &[u8], all_hosts: bool) -> impl Iterator<Item = String> {
    let of_line = default_source(first);
    // What was left out for its host was not counted.
    let hosts = if all_hosts { "~all" } else { "" };
    let (first, base) = match given {
        None => (None, format!("{of_line}{hosts}")),
        Some(name) => {
            let short = match name.len() {
                ..=NAME_BYTES_MAX => Cow::Borrowed(name),
                _ => Cow::Owned(default_source(name.as_bytes())),
            };
            (
                Some(format!("{name}{hosts}")),
                format!("{short}~{of_line}{hosts}"),
            )
        }
    };
    let alike = (2..=ALIKE_MAX).map({
        let base = base.clone();
        move |number| format!("{base}~{number}")
    });
    first.into_iter().chain([base]).chain(alike)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_keeps_the_name_that_it_had_before_any_other() {
        let check = |given: Option<&str>, all_hosts: bool, expect: &[&str]| {
            let names: Vec<String> = names(given, b"a", all_hosts).take(3).collect();
            assert_eq!(names, expect);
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
            names(Some(&long), b"a", false)
                .skip(1)
                .all(|name| name.len() <= 128)
        );
    }
}
