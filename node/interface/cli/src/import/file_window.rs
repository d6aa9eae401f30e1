//! Reads the parts of a decompressed file that the server asks for.

use std::{
    fs::File,
    io::{self, Read, Seek as _},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use super::{compression::decompress, source_file::CountingReader};

const CHUNK_BYTES: usize = 4 << 20;

/// A buffer that moves through a file. Moving back reads the file again from its start.
pub(super) struct FileWindow {
    file: File,
    /// The size on disk.
    pub(super) size: u64,
    reader: Box<dyn Read>,
    read: Arc<AtomicU64>,
    /// The offset of `buffer` in the decompressed data.
    offset: u64,
    buffer: Vec<u8>,
}

impl FileWindow {
    /// Opens a path, or standard input for `-`. A stream is first copied to a temporary file.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let file = match path.to_str() {
            Some("-") => copy_stream(&mut io::stdin())?,
            _ if path.is_file() => File::open(path)?,
            _ => copy_stream(&mut File::open(path)?)?,
        };
        Self::at_start(file)
    }

    /// Returns the chunk at an offset, and whether it reaches the end of the file.
    pub(super) fn chunk(&mut self, offset: u64) -> io::Result<(&[u8], bool)> {
        if offset < self.offset {
            *self = Self::at_start(self.file.try_clone()?)?;
        }
        let distance = offset - self.offset;
        let buffered = distance.min(self.buffer.len() as u64);
        self.buffer.drain(..buffered as usize);
        io::copy(
            &mut self.reader.by_ref().take(distance - buffered),
            &mut io::sink(),
        )?;
        self.offset = offset;
        // One more byte shows whether the file continues.
        let missing = CHUNK_BYTES + 1 - self.buffer.len();
        self.reader
            .by_ref()
            .take(missing as u64)
            .read_to_end(&mut self.buffer)?;
        let (chunk, rest) = self.buffer.split_at(CHUNK_BYTES.min(self.buffer.len()));
        Ok((chunk, rest.is_empty()))
    }

    /// Returns the number of bytes read from disk so far.
    pub(super) fn bytes_read(&self) -> u64 {
        self.read.load(Ordering::Relaxed)
    }

    fn at_start(mut file: File) -> io::Result<Self> {
        file.rewind()?;
        let read = Arc::default();
        let counted = CountingReader {
            inner: Box::new(file.try_clone()?),
            read: Arc::clone(&read),
        };
        Ok(Self {
            size: file.metadata()?.len(),
            file,
            reader: decompress(counted, &read)?,
            read,
            offset: 0,
            buffer: Vec::new(),
        })
    }
}

fn copy_stream(stream: &mut dyn Read) -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(stream, &mut file)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_moves_in_both_directions() {
        let data = b"0123456".repeat(CHUNK_BYTES / 3);
        let compressed = zstd::encode_all(data.as_slice(), 1).unwrap();
        let mut window =
            FileWindow::at_start(copy_stream(&mut compressed.as_slice()).unwrap()).unwrap();
        for offset in [
            0,
            10,
            data.len() - CHUNK_BYTES,
            3,
            data.len() - 5,
            data.len(),
        ] {
            let end = data.len().min(offset + CHUNK_BYTES);
            assert!(
                window.chunk(offset as u64).unwrap() == (&data[offset..end], end == data.len()),
                "{offset}"
            );
        }
    }
}
