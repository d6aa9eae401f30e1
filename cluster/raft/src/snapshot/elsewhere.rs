//! Rows that a peer need not send, because they are read elsewhere before it begins.
//!
//! They only save the way: what counts are the peer's rows, and of these it leaves out what the receiver has with the same
//! bytes. So it does no harm when rows from elsewhere are old, foreign or missing; and whoever gives them slowly, or not at
//! all, is waited for no longer than the peer would need.

use std::{
    collections::HashMap,
    io::{self, IoSlice},
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::{
    FutureExt as _, StreamExt as _,
    future::{BoxFuture, Shared},
    stream::BoxStream,
};
use parking_lot::Mutex;
use ringtail_log::{Disk, DiskFile};
use ringtail_proto::GroupId;
use ringtail_runtime::spawn_blocking;
use tokio::{
    sync::Semaphore,
    task::AbortHandle,
    time::{Instant, timeout},
};

use super::{
    SnapshotPart,
    staged_file::{PartHash, parse_part, part_hash, put_row},
};
use crate::machine::MachineError;

/// A smaller row is sent: offering its hash and naming it would take nearly as much.
const ROW_BYTES_MIN: usize = 96;
/// Rows that are offered: a message has room for their hashes. Beyond it the smaller ones are not.
const ROWS_MAX: usize = 1 << 20;
/// Groups whose rows are read at once.
const GROUPS_AT_ONCE: usize = 2;
/// Who gives nothing for so long is away.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// Who gives less is slower than a peer. It has a while to begin.
const BYTES_PER_SECOND_MIN: u64 = 8 << 20;
const BEGINNING_MAX: Duration = Duration::from_secs(10);
/// What came until then is worth having, and the peer waits no longer.
const GATHERING_MAX: Duration = Duration::from_secs(300);
/// After one that gave nothing, or too little, nobody is asked again for so long.
const REST: Duration = Duration::from_secs(60);
/// The peer is answered after so long; it asks again.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(5);

/// Gives rows of groups that lie elsewhere, too.
pub trait RowsElsewhere: Send + Sync + 'static {
    /// False for groups of which nothing can be there.
    fn knows(&self, group: GroupId) -> bool;

    /// Keys and values as a machine's snapshot has them, in any order. They need not be right nor complete. The stream ends
    /// after the first error.
    fn rows(&self, group: GroupId)
    -> BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>>;
}

/// What is being read, and what was.
pub(super) struct Gatherings {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    elsewhere: OnceLock<Arc<dyn RowsElsewhere>>,
    groups: Mutex<HashMap<GroupId, Gathering>>,
    permits: Semaphore,
    rests_until: Mutex<Option<Instant>>,
}

struct Gathering {
    gathered: Shared<BoxFuture<'static, Arc<GatheredRows>>>,
    task: AbortHandle,
}

impl Gatherings {
    pub(super) fn new(disk: Arc<dyn Disk>, directory: PathBuf) -> Arc<Self> {
        Arc::new(Self {
            disk,
            directory,
            elsewhere: OnceLock::new(),
            groups: Mutex::default(),
            permits: Semaphore::new(GROUPS_AT_ONCE),
            rests_until: Mutex::default(),
        })
    }

    /// Only the first one counts.
    pub(super) fn set_elsewhere(&self, elsewhere: Arc<dyn RowsElsewhere>) {
        let _ = self.elsewhere.set(elsewhere);
    }

    /// A group's rows from elsewhere; `None` while they are being read.
    pub(super) async fn rows(self: &Arc<Self>, group: GroupId) -> Option<Arc<GatheredRows>> {
        let elsewhere = self.elsewhere.get();
        let Some(elsewhere) = elsewhere.filter(|elsewhere| elsewhere.knows(group)) else {
            return Some(Arc::default());
        };
        let gathered = {
            let mut groups = self.groups.lock();
            let known = groups.get(&group).filter(|known| !known.is_in_vain());
            match known {
                Some(known) => known.gathered.clone(),
                None if self.rests() => return Some(Arc::default()),
                None => {
                    let begun = self.begin(group, Arc::clone(elsewhere));
                    let gathered = begun.gathered.clone();
                    groups.insert(group, begun);
                    gathered
                }
            }
        };
        timeout(ANSWER_WAIT_MAX, gathered).await.ok()
    }

    /// What was read of a group so far as it is complete; what is still being read is given up.
    pub(super) fn take(&self, group: GroupId) -> Arc<GatheredRows> {
        let mut groups = self.groups.lock();
        let gathered = groups.get(&group).and_then(|known| known.gathered.peek());
        let gathered = gathered.cloned();
        if gathered.is_none() {
            groups.remove(&group);
        }
        gathered.unwrap_or_default()
    }

    /// Nobody needs a group's rows any more.
    pub(super) fn forget(&self, group: GroupId) {
        self.groups.lock().remove(&group);
    }

    fn begin(self: &Arc<Self>, group: GroupId, elsewhere: Arc<dyn RowsElsewhere>) -> Gathering {
        let gatherings = Arc::clone(self);
        let task = tokio::spawn(async move { gatherings.gather(group, &*elsewhere).await });
        Gathering {
            task: task.abort_handle(),
            gathered: task
                .map(|gathered| Arc::new(gathered.unwrap_or_default()))
                .boxed()
                .shared(),
        }
    }

    async fn gather(&self, group: GroupId, elsewhere: &dyn RowsElsewhere) -> GatheredRows {
        let Ok(_permit) = self.permits.acquire().await else {
            return GatheredRows::default();
        };
        if self.rests() {
            return GatheredRows::default();
        }
        let path = self.directory.join(format!("{group}.elsewhere"));
        let begun = Instant::now();
        let (gathered, ended) = gather(&self.disk, path, elsewhere.rows(group)).await;
        let (rows, bytes) = (gathered.rows.len(), gathered.bytes);
        metrics::counter!("ringtail_replicate_snapshot_elsewhere_bytes_total").increment(bytes);
        let took = begun.elapsed();
        match ended {
            Ok(()) => {
                tracing::info!(%group, rows, bytes, ?took, "rows were read elsewhere, which no peer sends");
            }
            Err(error) => {
                *self.rests_until.lock() = Some(Instant::now() + REST);
                tracing::warn!(%group, rows, bytes, ?took, %error, "other rows come from the peer");
            }
        }
        gathered
    }

    fn rests(&self) -> bool {
        let until = *self.rests_until.lock();
        until.is_some_and(|until| Instant::now() < until)
    }
}

impl Gathering {
    /// It has ended and brought nothing.
    fn is_in_vain(&self) -> bool {
        let gathered = self.gathered.peek();
        gathered.is_some_and(|gathered| gathered.rows.is_empty())
    }
}

impl Drop for Gathering {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Reads until the end, or until it is not worth the time; why it ended before.
async fn gather(
    disk: &Arc<dyn Disk>,
    path: PathBuf,
    mut rows: BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>>,
) -> (GatheredRows, Result<(), MachineError>) {
    let mut gathered = GatheredRows::default();
    let begun = Instant::now();
    loop {
        // The first of it may come over a connection that is only being made.
        let silence_max = match gathered.bytes {
            0 => BEGINNING_MAX,
            _ => SILENCE_MAX,
        };
        let next = timeout(silence_max, rows.next()).await;
        let piece = match next {
            Ok(Some(Ok(piece))) => piece,
            Ok(Some(Err(error))) => return (gathered, Err(error)),
            Ok(None) => return (gathered, Ok(())),
            Err(_) => {
                let message = format!("nothing came for {} s", silence_max.as_secs());
                return (gathered, Err(MachineError::new(message)));
            }
        };
        let (disk, path) = (Arc::clone(disk), path.clone());
        let taken = spawn_blocking(move || {
            let taken = gathered.take(&*disk, &path, piece);
            (gathered, taken)
        });
        let taken = match taken.await {
            Ok((back, taken)) => {
                gathered = back;
                taken.map_err(MachineError::new)
            }
            Err(error) => return (GatheredRows::default(), Err(MachineError::new(error))),
        };
        if taken.is_err() {
            // The disk needs its room for what the peer sends.
            return (GatheredRows::default(), taken);
        }
        if begun.elapsed() > GATHERING_MAX {
            return (gathered, Ok(()));
        }
        let worth = Duration::from_secs(gathered.bytes / BYTES_PER_SECOND_MIN);
        if begun.elapsed() > BEGINNING_MAX + worth {
            return (gathered, Err(MachineError::new("it is slower than a peer")));
        }
    }
}

/// Rows in a file without a name, which is gone when nobody needs it any more, however the process ends.
#[derive(Default)]
pub(super) struct GatheredRows {
    file: Option<Arc<dyn DiskFile>>,
    bytes: u64,
    /// Where each row is, as a part of its own, and how long.
    rows: HashMap<PartHash, (u64, u32)>,
    /// No shorter row is offered any more.
    length_min: u32,
}

impl GatheredRows {
    pub(super) fn hashes(&self) -> impl Iterator<Item = &PartHash> {
        self.rows.keys()
    }

    /// A row as a part of its own; none when it is not held. Blocks.
    pub(super) fn part(&self, hash: &PartHash) -> io::Result<Option<SnapshotPart>> {
        let (Some(file), Some((offset, length))) = (&self.file, self.rows.get(hash)) else {
            return Ok(None);
        };
        let mut frame = vec![0; *length as usize];
        file.read_exact_at(&mut frame, *offset)?;
        match part_hash(&frame) == *hash {
            true => parse_part(frame.into()).map(Some),
            false => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "a row from elsewhere is no longer what it was",
            )),
        }
    }

    /// Blocks.
    fn take(
        &mut self,
        disk: &dyn Disk,
        path: &std::path::Path,
        piece: Vec<(Bytes, Bytes)>,
    ) -> io::Result<()> {
        let file = match &self.file {
            Some(file) => Arc::clone(file),
            None => {
                let file = disk.create(path)?;
                disk.remove(path)?;
                self.file.insert(file).clone()
            }
        };
        let mut bytes = BytesMut::new();
        let mut rows = Vec::with_capacity(piece.len());
        for (key, value) in &piece {
            let length = key.len() + value.len();
            if length < ROW_BYTES_MIN || length < self.length_min as usize {
                continue;
            }
            let from = bytes.len();
            put_row(&mut bytes, key, value)?;
            let row = bytes.get(from..).unwrap_or_default();
            let place = (self.bytes + from as u64, row.len() as u32);
            rows.push((part_hash(row), place));
        }
        file.write_all_at(&mut [IoSlice::new(&bytes)], self.bytes)?;
        self.bytes += bytes.len() as u64;
        self.rows.extend(rows);
        self.make_room(ROWS_MAX);
        Ok(())
    }

    /// Gives up the shortest rows until there are no more than so many.
    fn make_room(&mut self, rows_max: usize) {
        while self.rows.len() > rows_max {
            self.length_min = self.length_min.max(ROW_BYTES_MIN as u32).saturating_mul(2);
            let length_min = self.length_min;
            self.rows.retain(|_, (_, length)| *length >= length_min);
        }
    }
}

/// What a row would be known by as a part of its own; none for one that is too small to be held.
pub(super) fn row_hash(key: &[u8], value: &[u8]) -> io::Result<Option<PartHash>> {
    if key.len() + value.len() < ROW_BYTES_MIN {
        return Ok(None);
    }
    let mut row = BytesMut::with_capacity(8 + key.len() + value.len());
    put_row(&mut row, key, value)?;
    Ok(Some(part_hash(&row)))
}

#[cfg(test)]
mod tests {
    use ringtail_log::FaultDisk;

    use super::*;

    #[test]
    fn short_rows_make_room_for_longer_ones() {
        let row = |length: u32| {
            let value = vec![7; length as usize - 4];
            (
                Bytes::copy_from_slice(&length.to_be_bytes()),
                Bytes::from(value),
            )
        };
        let mut gathered = GatheredRows::default();
        let disk = FaultDisk::new();
        let directory = PathBuf::from("/snapshots");
        disk.create_directory(&directory).expect("a fresh disk");
        let path = directory.join("rows");
        let taken = gathered.take(&disk, &path, (10..1_010).map(row).collect());
        taken.expect("a fresh disk");
        assert_eq!(gathered.rows.len(), 1_010 - ROW_BYTES_MIN);
        gathered.make_room(700);
        assert!((600..=700).contains(&gathered.rows.len()));
        let held = |length| {
            let (key, value) = row(length);
            let hash = row_hash(&key, &value).expect("a small row");
            let part = hash.and_then(|hash| gathered.part(&hash).expect("a healthy disk"));
            part.map(|part| part.rows) == Some(vec![(key, value)])
        };
        assert!(!held(50) && !held(200) && held(1_009));
    }
}
