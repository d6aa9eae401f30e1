//! A file to import: a path or standard input, optionally compressed, in UTF-8 or UTF-16.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use super::{compression, encoding, objects};
use crate::exit::{ExitError, ExitKind};

pub(super) const BUFFER_BYTES: usize = 256 << 10;

/// An open file that yields decompressed UTF-8.
pub(super) struct SourceFile {
    pub(super) path: PathBuf,
    size: Option<u64>,
    reader: Box<dyn BufRead>,
    read: Arc<AtomicU64>,
    /// A temporary copy of standard input, so that it can be read again.
    stdin_copy: Option<File>,
}

impl SourceFile {
    /// Opens a path, or standard input for `-`.
    pub(super) fn open(path: &Path) -> Result<Self, ExitError> {
        let fail = |error| cannot_read(path, &error);
        let read = Arc::new(AtomicU64::new(0));
        let (raw, size): (Box<dyn Read>, _) = if path == Path::new("-") {
            (Box::new(io::stdin()), None)
        } else {
            let file = File::open(path).map_err(fail)?;
            let metadata = file.metadata().map_err(fail)?;
            if metadata.is_dir() {
                return Err(fail(io::Error::from(io::ErrorKind::IsADirectory)));
            }
            (Box::new(file), metadata.is_file().then_some(metadata.len()))
        };
        let counted = CountingReader {
            inner: raw,
            read: Arc::clone(&read),
        };
        let decompressed = compression::decompress(counted, &read).map_err(fail)?;
        let text = encoding::decode(decompressed).map_err(fail)?;
        let reader = objects::one_object_per_line(text).map_err(fail)?;
        Ok(Self {
            path: path.to_owned(),
            size,
            reader,
            read,
            stdin_copy: None,
        })
    }

    /// Returns the size on disk, or `None` for a stream.
    pub(super) fn size(&self) -> Option<u64> {
        self.size
    }

    /// Returns the number of bytes read from disk so far.
    pub(super) fn bytes_read(&self) -> u64 {
        self.read.load(Ordering::Relaxed)
    }

    /// Returns false for standard input that has not been copied.
    fn can_rewind(&self) -> bool {
        self.stdin_copy.is_some() || self.path != Path::new("-")
    }

    /// Makes the file rewindable. `taken` is the data that has already been read from it.
    pub(super) fn make_rewindable(&mut self, taken: &[u8]) -> Result<(), ExitError> {
        if self.can_rewind() {
            return Ok(());
        }
        let mut copy_stdin = || -> io::Result<()> {
            let mut file = tempfile::tempfile()?;
            file.write_all(taken)?;
            io::copy(&mut self.reader, &mut file)?;
            file.seek(SeekFrom::Start(taken.len() as u64))?;
            self.reader = Box::new(BufReader::with_capacity(BUFFER_BYTES, file.try_clone()?));
            self.stdin_copy = Some(file);
            Ok(())
        };
        copy_stdin().map_err(|error| cannot_read(&self.path, &error))
    }

    /// Restarts at the first line.
    pub(super) fn rewind(&mut self) -> Result<(), ExitError> {
        let Some(stdin_copy) = &mut self.stdin_copy else {
            *self = Self::open(&self.path)?;
            return Ok(());
        };
        let reopened = stdin_copy.rewind().and_then(|()| stdin_copy.try_clone());
        let reopened = reopened.map_err(|error| cannot_read(&self.path, &error))?;
        self.reader = Box::new(BufReader::with_capacity(BUFFER_BYTES, reopened));
        Ok(())
    }

    /// Appends the next line with its ending normalized to LF; the last line may have no ending. Truncates the line to
    /// `line_bytes_max`. Returns false at the end of the file.
    pub(super) fn read_line(
        &mut self,
        line: &mut Vec<u8>,
        line_bytes_max: usize,
    ) -> Result<bool, ExitError> {
        let start = line.len();
        loop {
            let available = match self.reader.fill_buf() {
                Ok(available) => available,
                Err(error) => return Err(cannot_read(&self.path, &error)),
            };
            if available.is_empty() {
                return Ok(line.len() > start);
            }
            let end = memchr::memchr2(b'\n', b'\r', available);
            let text = available.get(..end.unwrap_or(available.len()));
            let remaining = line_bytes_max.saturating_sub(line.len() - start);
            line.extend(text.unwrap_or_default().iter().take(remaining));
            let is_return = end.and_then(|end| available.get(end)) == Some(&b'\r');
            let used = end.map_or(available.len(), |end| end + 1);
            self.reader.consume(used);
            if is_return {
                self.skip_line_feed()?;
            }
            if end.is_some() {
                line.push(b'\n');
                return Ok(true);
            }
        }
    }

    fn skip_line_feed(&mut self) -> Result<(), ExitError> {
        let next = self.reader.fill_buf();
        let next = next.map_err(|error| cannot_read(&self.path, &error))?;
        if next.first() == Some(&b'\n') {
            self.reader.consume(1);
        }
        Ok(())
    }
}

/// Returns the name under which a file is listed.
pub(super) fn file_name(path: &Path) -> String {
    match path.file_name().filter(|name| *name != "-") {
        Some(name) => name.to_string_lossy().into_owned(),
        None => "standard input".to_owned(),
    }
}

pub(super) fn cannot_read(path: &Path, error: &io::Error) -> ExitError {
    ExitError::new(
        ExitKind::Input,
        format!("{} cannot be read: {error}", path.display()),
    )
}

/// A reader that counts bytes, for the progress bar and the compression ratio limit.
pub(super) struct CountingReader {
    pub(super) inner: Box<dyn Read>,
    pub(super) read: Arc<AtomicU64>,
}

impl Read for CountingReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.read.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_line_endings_are_normalized() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        for text in ["a\nb\n\nc", "a\r\nb\r\n\r\nc", "a\rb\r\rc", "a\rb\r\n\nc"] {
            std::fs::write(&path, text).unwrap();
            let mut file = SourceFile::open(&path).unwrap();
            let mut read = Vec::new();
            while file.read_line(&mut read, 100).unwrap() {}
            assert_eq!(read, b"a\nb\n\nc", "{text:?}");
        }
    }
}
