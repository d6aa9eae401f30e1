//! The earlier lines that are resent with a chunk, so that the server can restore its parser's state.

use memchr::memmem;

/// The number of bytes to resend, which covers the last few seconds of a log.
const RECENT_BYTES: usize = 64 << 10;
const FIELDS: &[u8] = b"#Fields:";

/// The most recent lines, and the header lines that name the columns.
#[derive(Default)]
pub(super) struct RecentLines {
    last: Vec<u8>,
    /// The log's first line and its latest `#Fields` line, once they are no longer in `last`.
    head: Option<Vec<u8>>,
    fields: Option<Vec<u8>>,
}

impl RecentLines {
    /// Appends one line, including its line ending.
    pub(super) fn push(&mut self, line: &[u8]) {
        self.last.extend_from_slice(line);
        if self.last.len() >= 4 * RECENT_BYTES {
            self.shorten();
        }
    }

    /// Appends several lines.
    pub(super) fn extend(&mut self, lines: &[u8]) {
        self.last.extend_from_slice(lines);
        self.shorten();
    }

    /// Removes and returns the lines to resend, with their count.
    pub(super) fn take(&mut self) -> (Vec<u8>, usize) {
        self.shorten();
        let heads = [&self.head, &self.fields].into_iter().flatten();
        let mut lines: Vec<u8> = heads.flatten().copied().collect();
        lines.append(&mut self.last);
        let count = memchr::memchr_iter(b'\n', &lines).count();
        (lines, count)
    }

    fn shorten(&mut self) {
        let Some(split) = self.last.len().checked_sub(RECENT_BYTES) else {
            return;
        };
        let line_end = |from: usize| {
            let rest = self.last.get(from..).unwrap_or_default();
            memchr::memchr(b'\n', rest).map_or(self.last.len(), |end| from + end + 1)
        };
        let split = line_end(split);
        if self.head.is_none() {
            self.head = self.last.get(..line_end(0)).map(<[u8]>::to_vec);
        }
        let discarded = self.last.get(..split).unwrap_or_default();
        let fields_start = memmem::rfind(discarded, FIELDS).filter(|at| {
            at.checked_sub(1)
                .is_none_or(|before| discarded.get(before) == Some(&b'\n'))
        });
        if let Some(at) = fields_start {
            self.fields = self.last.get(at..line_end(at)).map(<[u8]>::to_vec);
        }
        self.last.drain(..split);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_lines_are_preceded_by_the_header_lines() {
        let mut recent = RecentLines::default();
        assert_eq!(recent.take(), (Vec::new(), 0));
        recent.push(b"#Version: 1.0\n");
        recent.push(b"#Fields: old\n");
        recent.push(b"a line\n");
        let text = |taken: (Vec<u8>, usize)| (String::from_utf8(taken.0).unwrap(), taken.1);
        assert_eq!(
            text(recent.take()),
            ("#Version: 1.0\n#Fields: old\na line\n".to_owned(), 3)
        );
        recent.extend(b"#Version: 1.0\n#Fields: new\n");
        recent.extend("a line\n".repeat(RECENT_BYTES).as_bytes());
        let (lines, count) = text(recent.take());
        let mut lines = lines.lines();
        assert_eq!(lines.next(), Some("#Version: 1.0"));
        assert_eq!(lines.next(), Some("#Fields: new"));
        assert!(lines.all(|line| line == "a line"));
        assert!(
            (RECENT_BYTES / 8..RECENT_BYTES / 6).contains(&count),
            "{count}"
        );
    }
}
