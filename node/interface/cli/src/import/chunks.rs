//! Splits files into chunks of complete lines, and skips the lines that the server already has.

use std::collections::VecDeque;

use ringtail_access_log::{ImportPosition, without_line_end};

use super::{SourceFile, last_line::is_complete_line, recent::RecentLines};
use crate::exit::ExitError;

const CHUNK_BYTES: usize = 2 << 20;
pub(super) const LINE_BYTES_MAX: usize = 64 << 10;
/// The maximum number of header lines before a log's first request.
const HEADER_LINES_MAX: usize = 16;

/// Lines to send to the server, each with a line ending.
pub(super) struct Chunk {
    /// The position that the new lines follow.
    pub(super) after: ImportPosition,
    /// The number of new lines.
    pub(super) lines: u64,
    /// The number of earlier lines that are resent first, to restore the parser's state.
    pub(super) context_lines: usize,
    pub(super) bytes: Vec<u8>,
}

impl Chunk {
    /// Turns the new lines up to `server` into context lines and returns their number. Returns `None` if that position
    /// is not in this chunk.
    pub(super) fn skip_to(&mut self, server: ImportPosition) -> Option<u64> {
        let count = server.lines.checked_sub(self.after.lines)?;
        let lines = self.bytes.split_inclusive(|byte| *byte == b'\n');
        let mut position = self.after;
        for line in lines.skip(self.context_lines).take(count as usize) {
            position.advance(without_line_end(line));
        }
        (position == server).then(|| {
            self.after = server;
            self.lines -= count;
            self.context_lines += count as usize;
            count
        })
    }
}

/// How a log compares with the lines that the server has already imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PrefixMatch {
    /// The log begins with all the imported lines.
    Complete,
    /// The log has fewer lines than were imported.
    Shorter,
    /// The lines differ, so this is another log.
    Different,
}

/// Reads the lines of several files as chunks.
pub(super) struct ChunkReader {
    files: Vec<SourceFile>,
    current: usize,
    /// Lines that were read ahead.
    ahead: VecDeque<Vec<u8>>,
    position: ImportPosition,
    recent: RecentLines,
    is_last_line_unfinished: bool,
}

impl ChunkReader {
    pub(super) fn new(files: Vec<SourceFile>) -> Self {
        Self {
            files,
            current: 0,
            ahead: VecDeque::new(),
            position: ImportPosition::default(),
            recent: RecentLines::default(),
            is_last_line_unfinished: false,
        }
    }

    /// Returns the number of bytes read from disk so far.
    pub(super) fn bytes_read(&self) -> u64 {
        self.files.iter().map(SourceFile::bytes_read).sum()
    }

    /// Returns the position after the lines that were read.
    pub(super) const fn position(&self) -> ImportPosition {
        self.position
    }

    /// Returns true if the last line was still being written.
    pub(super) const fn is_last_line_unfinished(&self) -> bool {
        self.is_last_line_unfinished
    }

    /// Returns the first request line, which identifies the log; the header lines before it are the same every day. No
    /// lines are consumed.
    pub(super) fn first_line(&mut self) -> Result<Option<Vec<u8>>, ExitError> {
        let mut ahead = VecDeque::new();
        let mut first = None;
        while ahead.len() < HEADER_LINES_MAX {
            let mut line = Vec::new();
            if !self.read_line(&mut line)? {
                break;
            }
            let is_header = is_header(&line);
            first = Some(without_line_end(&line).to_vec());
            ahead.push_back(line);
            if !is_header {
                break;
            }
        }
        self.ahead = ahead;
        Ok(first)
    }

    /// Restarts at the first line.
    pub(super) fn rewind(&mut self) -> Result<(), ExitError> {
        let mut files = std::mem::take(&mut self.files);
        for file in &mut files {
            file.rewind()?;
        }
        *self = Self::new(files);
        Ok(())
    }

    /// Skips the lines that the server already has. They can be read again after [`Self::rewind`].
    pub(super) fn skip(&mut self, server: ImportPosition) -> Result<PrefixMatch, ExitError> {
        if server.lines > 0 {
            // The lines that were read ahead belong to the current file.
            let ahead: Vec<u8> = self.ahead.iter().flatten().copied().collect();
            for (number, file) in self.files.iter_mut().enumerate() {
                let taken = (number == self.current).then_some(ahead.as_slice());
                file.make_rewindable(taken.unwrap_or_default())?;
            }
        }
        let mut line = Vec::new();
        while self.position.lines < server.lines {
            line.clear();
            if !self.read_line(&mut line)? {
                return Ok(PrefixMatch::Shorter);
            }
            self.position.advance(without_line_end(&line));
            self.recent.push(&line);
        }
        Ok(if self.position.hash == server.hash {
            PrefixMatch::Complete
        } else {
            PrefixMatch::Different
        })
    }

    /// Returns the next chunk, or `None` at the end.
    pub(super) fn next(&mut self) -> Result<Option<Chunk>, ExitError> {
        let (mut bytes, context_lines) = self.recent.take();
        let start = bytes.len();
        let after = self.position;
        bytes.reserve(CHUNK_BYTES + LINE_BYTES_MAX);
        while bytes.len() - start < CHUNK_BYTES {
            let line = bytes.len();
            if !self.read_line(&mut bytes)? {
                break;
            }
            let (earlier, new) = bytes.split_at(line);
            let has_line_ending = new.ends_with(b"\n");
            if !has_line_ending && !is_complete_line(new, earlier) {
                bytes.truncate(line);
                self.is_last_line_unfinished = true;
                continue;
            }
            self.position.advance(without_line_end(new));
            if !has_line_ending {
                bytes.push(b'\n');
            }
        }
        self.recent.extend(bytes.get(start..).unwrap_or_default());
        let lines = self.position.lines - after.lines;
        Ok((lines > 0).then_some(Chunk {
            after,
            lines,
            context_lines,
            bytes,
        }))
    }

    fn read_line(&mut self, line: &mut Vec<u8>) -> Result<bool, ExitError> {
        if let Some(ahead) = self.ahead.pop_front() {
            line.extend(ahead);
            return Ok(true);
        }
        while let Some(file) = self.files.get_mut(self.current) {
            if file.read_line(line, LINE_BYTES_MAX)? {
                return Ok(true);
            }
            self.current += 1;
        }
        Ok(false)
    }
}

/// Returns true for a header line: a W3C directive, the column names of Google Cloud Storage, or the opening bracket of
/// a JSON array.
fn is_header(line: &[u8]) -> bool {
    line.starts_with(b"#") || line.starts_with(b"\"time_micros\"") || line.trim_ascii() == b"["
}
