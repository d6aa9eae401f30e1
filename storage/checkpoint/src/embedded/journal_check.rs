//! Checks the journal fields that have no checksum.
//!
//! A batch's sequence number has no checksum, and a wrong one lets old rows win over new ones. The engine also cuts off
//! a journal at the first byte that it cannot parse, even if later journals follow.

use std::{
    fs::File,
    io::{self, BufReader, Read, Seek as _, SeekFrom},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use super::directory::{journal_numbers, journal_path};

const START: u8 = 1;
const ITEM: u8 = 2;
const END: u8 = 3;
const TRAILER: [u8; 4] = *b"FJL\x03";
/// No store reaches this sequence number, and the engine panics at much higher ones.
const SEQUENCE_MAX: u64 = 1 << 56;
/// A journal is allocated ahead, so this many zeros mark its end.
const END_BYTES: u64 = 64;

/// The unreadable end of a journal, which the engine cuts off when it opens.
pub struct JournalTail {
    path: PathBuf,
    offset: u64,
    bytes: Vec<u8>,
}

impl JournalTail {
    /// Restores the bytes, which may hold committed batches. The store must have been closed without a commit.
    pub fn put_back(self) {
        let written = File::options()
            .write(true)
            .open(&self.path)
            .and_then(|file| {
                file.write_all_at(&self.bytes, self.offset)?;
                file.sync_all()
            });
        if let Err(error) = written {
            tracing::error!(%error, "checkpoint: cannot restore the end of the journal");
        }
    }
}

/// Returns the unreadable end of the newest journal, if it has one. Fails with `InvalidData` on other damage.
pub(super) fn check(engine: &Path, keyspaces: &[u64]) -> io::Result<Option<JournalTail>> {
    let numbers = journal_numbers(engine)?;
    let (mut previous, mut tail) = (None, None);
    for number in &numbers {
        let path = journal_path(engine, *number);
        let damaged = |fault: &str| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("{} has {fault}", path.display()),
            )
        };
        let (mut file, mut offset) = (BufReader::new(File::open(&path)?), 0);
        while let Some(batch) = read_batch(&mut file)? {
            offset += batch.bytes;
            // After a restart, the engine reuses the numbers of batches whose keyspace was deleted.
            if keyspaces.contains(&batch.keyspace) {
                if Some(batch.sequence) <= previous || batch.sequence > SEQUENCE_MAX {
                    return Err(damaged("a wrong sequence number"));
                }
                previous = Some(batch.sequence);
            }
        }
        let rest = read_rest(file, offset)?;
        // A journal that was abandoned on a full disk has no direct successor.
        if rest.is_some() && numbers.contains(&(number + 1)) {
            return Err(damaged("an unreadable batch"));
        }
        tail = rest.map(|bytes| JournalTail {
            path,
            offset,
            bytes,
        });
    }
    Ok(tail)
}

struct Batch {
    sequence: u64,
    /// All rows of a batch belong to one keyspace.
    keyspace: u64,
    bytes: u64,
}

/// Returns `None` if no whole batch follows.
fn read_batch(file: &mut BufReader<File>) -> io::Result<Option<Batch>> {
    match parse_batch(file) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        parsed => parsed,
    }
}

fn parse_batch(file: &mut BufReader<File>) -> io::Result<Option<Batch>> {
    /// The size of the start and end markers together.
    const MARKER_BYTES: u64 = 26;
    /// The size of an item without its key and value.
    const ITEM_BYTES: u64 = 21;
    let [START, items @ ..] = take::<5>(file)? else {
        return Ok(None);
    };
    let mut batch = Batch {
        sequence: u64::from_le_bytes(take(file)?),
        keyspace: 0,
        bytes: MARKER_BYTES,
    };
    for _ in 0..u32::from_le_bytes(items) {
        // The tag is followed by the kind of value and its compression.
        let [ITEM, 0..=2, 0..=1, keyspace @ ..] = take::<11>(file)? else {
            return Ok(None);
        };
        batch.keyspace = u64::from_le_bytes(keyspace);
        let key_bytes = u16::from_le_bytes(take(file)?);
        let _uncompressed_bytes = take::<4>(file)?;
        let bytes = u64::from(key_bytes) + u64::from(u32::from_le_bytes(take(file)?));
        file.seek_relative(bytes as i64)?;
        batch.bytes += ITEM_BYTES + bytes;
    }
    let [tag, _checksum @ ..] = take::<9>(file)?;
    Ok((tag == END && take(file)? == TRAILER).then_some(batch))
}

fn take<const N: usize>(file: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Returns the bytes from `offset` on, unless the journal ends there.
fn read_rest(mut file: BufReader<File>, offset: u64) -> io::Result<Option<Vec<u8>>> {
    let mut rest = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    file.by_ref().take(END_BYTES).read_to_end(&mut rest)?;
    if rest.iter().all(|byte| *byte == 0) {
        return Ok(None);
    }
    file.read_to_end(&mut rest)?;
    Ok(Some(rest))
}
