//! From lines to marked batches, each of which fits into one log entry.

use bytes::Bytes;
use ringtail_access_log::without_line_end;
use ringtail_api_model::UnparsedLineDocument;
use ringtail_gateway::{Importer, LineSkipReason};
use ringtail_proto::{Event, stored::ImportMark};

use super::{ImportChunk, ImportCounts};

/// Lines, and so events, of one marked batch.
const BATCH_LINES_MAX: usize = 2_000;
/// So much of a line that is not understood is shown.
const SHOWN_LETTERS_MAX: usize = 160;
/// So much of what it lacks, with the names of what it has.
const LACK_LETTERS_MAX: usize = 600;

/// Events of consecutive lines, and the mark that makes them count once.
pub(super) struct Batch {
    pub(super) events: Vec<Event>,
    pub(super) mark: ImportMark,
}

pub(super) fn batches_of(
    mut importer: Importer,
    source: &Bytes,
    chunk: &ImportChunk,
) -> (Vec<Batch>, ImportCounts) {
    let (recalled, lines) = chunk.split();
    importer.replay(&recalled);
    let mut counts = ImportCounts::default();
    let mut position = chunk.after;
    let names_lines = importer.has_line_ids();
    let batches = pieces_of(&lines)
        .map(|lines| {
            let first_line = position.lines + 1;
            let enriched = importer.enrich(&lines, first_line);
            counts.said += u64::from(enriched.lines);
            for (offset, reason) in &enriched.skipped {
                counts.leave_out(*reason);
                counts.said -=
                    u64::from(matches!(reason, LineSkipReason::Blank | LineSkipReason::Comment));
                counts.unread += u64::from(reason.is_parse_error());
                if reason.is_parse_error() && counts.first_unread.is_none() {
                    let line = lines.split(|byte| *byte == b'\n').nth(*offset as usize);
                    let line = line.unwrap_or_default();
                    counts.first_unread = Some(UnparsedLineDocument {
                        line: first_line + u64::from(*offset),
                        text: shown(&String::from_utf8_lossy(line), SHOWN_LETTERS_MAX),
                        lack: importer
                            .missing_fields(line)
                            .map(|lack| shown(&lack, LACK_LETTERS_MAX)),
                    });
                }
            }
            for line in lines.split_inclusive(|byte| *byte == b'\n') {
                position.advance(without_line_end(line));
            }
            Batch {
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

/// The beginning of a text, without what could steer a terminal.
fn shown(text: &str, letters_max: usize) -> String {
    let letters = text.chars().take(letters_max);
    letters
        .map(|letter| {
            if letter.is_control() {
                '\u{fffd}'
            } else {
                letter
            }
        })
        .collect()
}

/// Cuts a chunk at line ends, so that one piece fits into one log entry.
fn pieces_of(bytes: &Bytes) -> impl Iterator<Item = Bytes> + '_ {
    let mut rest = bytes.clone();
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let end = end_of_lines(&rest, BATCH_LINES_MAX);
        Some(rest.split_to(end))
    })
}

/// Where so many lines end.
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
    fn pieces_are_whole_lines_and_together_the_chunk() {
        let chunk = Bytes::from("x\n".repeat(2 * BATCH_LINES_MAX) + "last");
        let pieces: Vec<Bytes> = pieces_of(&chunk).collect();
        let lines = |piece: &Bytes| piece.split_inclusive(|byte| *byte == b'\n').count();
        assert_eq!(
            pieces.iter().map(lines).collect::<Vec<_>>(),
            [BATCH_LINES_MAX, BATCH_LINES_MAX, 1]
        );
        assert_eq!(pieces.concat(), chunk);
    }

    #[test]
    fn a_line_is_shown_by_its_harmless_beginning() {
        let line = format!("\u{1b}[31m{}", "é".repeat(300));
        let shown = shown(&line, SHOWN_LETTERS_MAX);
        assert!(shown.starts_with("\u{fffd}[31mé"), "{shown}");
        assert_eq!(shown.chars().count(), SHOWN_LETTERS_MAX);
    }
}
