//! Conversion of log lines into batches that each fit in one log entry.

use bytes::Bytes;
use ringtail_access_log::without_line_end;
use ringtail_api_model::UnparsedLineDocument;
use ringtail_gateway::{Importer, LineSkipReason};
use ringtail_proto::{Event, stored::ImportMark};

use super::{ImportCounts, LogChunk};

/// The maximum number of lines, and therefore events, in one batch.
const BATCH_LINES_MAX: usize = 2_000;
/// The maximum number of characters shown of an unparsed line.
const PREVIEW_CHARS_MAX: usize = 160;
/// The maximum length of the description of an unparsed line's missing and present fields.
const MISSING_FIELDS_CHARS_MAX: usize = 600;

/// The events of consecutive lines, and the import mark that deduplicates them.
pub(super) struct ImportBatch {
    pub(super) events: Vec<Event>,
    pub(super) mark: ImportMark,
}

pub(super) fn build_batches(
    mut importer: Importer,
    source: &Bytes,
    chunk: &LogChunk,
) -> (Vec<ImportBatch>, ImportCounts) {
    let (recalled, lines) = chunk.split();
    importer.replay(&recalled);
    let mut counts = ImportCounts::default();
    let mut position = chunk.after;
    let names_lines = importer.has_line_ids();
    let batches = split_chunk(&lines)
        .map(|lines| {
            let first_line = position.lines + 1;
            let enriched = importer.enrich(&lines, first_line);
            counts.request_lines += u64::from(enriched.lines);
            for (offset, reason) in &enriched.skipped {
                counts.count_skipped(*reason);
                counts.request_lines -= u64::from(matches!(
                    reason,
                    LineSkipReason::Blank | LineSkipReason::Comment
                ));
                counts.unparsed_lines += u64::from(reason.is_parse_error());
                if reason.is_parse_error() && counts.first_unread.is_none() {
                    let line = lines.split(|byte| *byte == b'\n').nth(*offset as usize);
                    let line = line.unwrap_or_default();
                    counts.first_unread = Some(UnparsedLineDocument {
                        line: first_line + u64::from(*offset),
                        text: preview(&String::from_utf8_lossy(line), PREVIEW_CHARS_MAX),
                        lack: importer
                            .missing_fields(line)
                            .map(|missing| preview(&missing, MISSING_FIELDS_CHARS_MAX)),
                    });
                }
            }
            for line in lines.split_inclusive(|byte| *byte == b'\n') {
                position.advance(without_line_end(line));
            }
            ImportBatch {
                events: enriched.events,
                mark: ImportMark {
                    source: source.clone(),
                    first_line,
                    last_line: position.lines,
                    prefix_hash: Bytes::copy_from_slice(&position.hash),
                    lines: enriched.event_lines,
                    names_lines,
                },
            }
        })
        .collect();
    counts.form = importer.format();
    counts.other_hosts = importer.other_hosts().clone();
    (batches, counts)
}

/// Returns the start of a text, with control characters replaced so that it is safe for a terminal.
fn preview(text: &str, chars_max: usize) -> String {
    let chars = text.chars().take(chars_max);
    chars
        .map(|character| {
            if character.is_control() {
                '\u{fffd}'
            } else {
                character
            }
        })
        .collect()
}

/// Splits a chunk at line ends into parts that each fit in one log entry.
fn split_chunk(bytes: &Bytes) -> impl Iterator<Item = Bytes> + '_ {
    let mut rest = bytes.clone();
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let end = end_of_lines(&rest, BATCH_LINES_MAX);
        Some(rest.split_to(end))
    })
}

/// Returns the byte offset after the first `lines` lines.
pub(super) fn end_of_lines(bytes: &[u8], lines: usize) -> usize {
    let ends = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n');
    match lines.checked_sub(1) {
        None => 0,
        Some(last) => ends
            .map(|(position, _)| position + 1)
            .nth(last)
            .unwrap_or(bytes.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunk_is_split_at_line_ends_without_loss() {
        let chunk = Bytes::from("x\n".repeat(2 * BATCH_LINES_MAX) + "last");
        let batches: Vec<Bytes> = split_chunk(&chunk).collect();
        let lines = |batch: &Bytes| batch.split_inclusive(|byte| *byte == b'\n').count();
        assert_eq!(
            batches.iter().map(lines).collect::<Vec<_>>(),
            [BATCH_LINES_MAX, BATCH_LINES_MAX, 1]
        );
        assert_eq!(batches.concat(), chunk);
    }

    #[test]
    fn preview_is_truncated_and_has_no_control_characters() {
        let line = format!("\u{1b}[31m{}", "é".repeat(300));
        let preview = preview(&line, PREVIEW_CHARS_MAX);
        assert!(preview.starts_with("\u{fffd}[31mé"), "{preview}");
        assert_eq!(preview.chars().count(), PREVIEW_CHARS_MAX);
    }
}
