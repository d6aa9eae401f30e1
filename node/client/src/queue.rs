//! The bounded queue, which groups events into batches and keeps each batch until all its events are reported.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    time::Duration,
};

use tokio::time::Instant;

use crate::{DropCause, Event, disk::DiskQueue, records, storage::Storage};

/// The highest limit on the size of a batch.
pub(crate) const BATCH_BYTES_LIMIT: u64 = 64 << 20;

pub(crate) struct QueueLimits {
    pub(crate) queue_bytes_max: u64,
    pub(crate) batch_events_max: usize,
    pub(crate) batch_bytes_max: u64,
    pub(crate) batch_delay: Duration,
}

pub(crate) struct EventQueue {
    storage: Storage,
    limits: QueueLimits,
    /// All batches by number, including those that are being sent.
    batches: BTreeMap<u64, QueuedBatch>,
    /// The complete batches that were not taken yet, with the time since which they are due.
    complete: VecDeque<(u64, Instant)>,
    /// The batch that accepts events.
    open: Option<OpenBatch>,
    next_number: u64,
    bytes: u64,
}

#[derive(Default)]
struct QueuedBatch {
    bytes: u64,
    /// The number of events that are not reported yet. It is set when the batch is taken.
    unreported: usize,
}

#[derive(Clone, Copy)]
struct OpenBatch {
    number: u64,
    events: usize,
    bytes: u64,
    due: Instant,
}

/// Events that were taken from the queue: a whole batch, or a part of one after a split.
pub(crate) struct Batch {
    pub(crate) number: u64,
    pub(crate) events: Vec<Event>,
}

impl EventQueue {
    /// Creates a queue. `stored` has the number and size of each batch that is already in the storage, oldest first.
    pub(crate) fn new(storage: Storage, stored: Vec<(u64, u64)>, limits: QueueLimits) -> Self {
        let now = Instant::now();
        let batch = |&(number, bytes): &(u64, u64)| {
            (
                number,
                QueuedBatch {
                    bytes,
                    unreported: 0,
                },
            )
        };
        Self {
            storage,
            limits,
            batches: stored.iter().map(batch).collect(),
            complete: stored.iter().map(|(number, _)| (*number, now)).collect(),
            open: None,
            next_number: stored.last().map_or(0, |(number, _)| number + 1),
            bytes: stored.iter().map(|(_, bytes)| bytes).sum(),
        }
    }

    /// Adds the record of an event.
    pub(crate) fn push(&mut self, record: &[u8]) -> Result<(), DropCause> {
        let (bytes, bytes_max) = (record.len() as u64, self.limits.batch_bytes_max);
        if bytes > bytes_max {
            let problem = format!("it has {bytes} bytes, but the limit is {bytes_max}");
            return Err(DropCause::TooLarge(problem));
        }
        if self.bytes + bytes > self.limits.queue_bytes_max {
            // Only an acknowledgement makes room, so the open batch must not wait any longer.
            if self.complete.is_empty() {
                self.seal();
            }
            return Err(DropCause::QueueFull);
        }
        if self.open.is_some_and(|open| open.bytes + bytes > bytes_max) {
            self.seal();
        }
        let number = self.open.map_or(self.next_number, |open| open.number);
        let appended = self.storage.append(number, record);
        appended.map_err(|error| DropCause::WriteFailed(error.to_string()))?;
        self.next_number = number + 1;
        self.bytes += bytes;
        self.batches.entry(number).or_default().bytes += bytes;
        let open = self.open.get_or_insert_with(|| OpenBatch {
            number,
            events: 0,
            bytes: 0,
            due: Instant::now() + self.limits.batch_delay,
        });
        open.events += 1;
        open.bytes += bytes;
        if open.events >= self.limits.batch_events_max {
            self.seal();
        }
        Ok(())
    }

    /// Completes the open batch. Returns the number of the next batch.
    pub(crate) fn seal(&mut self) -> u64 {
        let sealed = self.open.take().map(|open| (open.number, Instant::now()));
        self.complete.extend(sealed);
        self.next_number
    }

    /// Returns the time at which the next batch is or was due.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        let complete = self.complete.front().map(|(_, due)| *due);
        complete.or(self.open.map(|open| open.due))
    }

    /// Takes the next batch, whether or not it is due. Also returns the number of its bytes that are damaged.
    ///
    /// A batch that cannot be read moves to the end of the queue.
    pub(crate) fn take(&mut self) -> io::Result<Option<(Batch, u64)>> {
        if self.complete.is_empty() {
            self.seal();
        }
        let Some((number, due)) = self.complete.pop_front() else {
            return Ok(None);
        };
        let loaded = self.storage.load(number);
        let loaded = loaded.inspect_err(|_| self.complete.push_back((number, due)))?;
        let (events, intact_bytes) = records::decode(&loaded);
        let batch = self.batches.entry(number).or_default();
        batch.unreported = events.len();
        let damaged_bytes = batch.bytes.saturating_sub(intact_bytes);
        Ok(Some((Batch { number, events }, damaged_bytes)))
    }

    /// Records that these events were reported, and deletes their batch if they were its last.
    pub(crate) fn finish(&mut self, finished: &Batch) {
        let Some(batch) = self.batches.get_mut(&finished.number) else {
            return;
        };
        batch.unreported -= finished.events.len();
        if batch.unreported == 0 {
            self.bytes -= batch.bytes;
            self.batches.remove(&finished.number);
            self.storage.remove(finished.number);
        }
    }

    pub(crate) fn has_batch_before(&self, number: u64) -> bool {
        self.batches.range(..number).next().is_some()
    }

    pub(crate) const fn disk(&mut self) -> Option<&mut DiskQueue> {
        match &mut self.storage {
            Storage::Disk(disk) => Some(disk),
            Storage::Memory(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: Duration = Duration::from_secs(3_600);

    /// Returns a record of this size, which must be from 11 to 137 bytes.
    fn record(bytes: usize) -> Vec<u8> {
        records::encode(&Event {
            name: "a".repeat(bytes - 10),
            ..Event::default()
        })
    }

    fn queue() -> EventQueue {
        let limits = QueueLimits {
            queue_bytes_max: 200,
            batch_events_max: 3,
            batch_bytes_max: 100,
            batch_delay: DELAY,
        };
        EventQueue::new(Storage::memory(), Vec::new(), limits)
    }

    #[test]
    fn a_batch_is_due_at_its_count_its_size_or_its_delay() {
        let (mut queue, started_at) = (queue(), Instant::now());
        for bytes in [11, 11, 11, 50, 50, 11] {
            queue.push(&record(bytes)).unwrap();
        }
        for (events, is_delayed) in [(3, false), (2, false), (1, true)] {
            assert_eq!(queue.next_due().unwrap() >= started_at + DELAY, is_delayed);
            assert_eq!(queue.take().unwrap().unwrap().0.events.len(), events);
        }
        assert_eq!(queue.next_due(), None);
    }

    #[test]
    fn a_batch_occupies_the_queue_until_all_its_parts_are_finished() {
        let mut queue = queue();
        assert!(matches!(
            queue.push(&record(101)),
            Err(DropCause::TooLarge(_))
        ));
        for _ in 0..4 {
            queue.push(&record(50)).unwrap();
        }
        let (mut first, _) = queue.take().unwrap().unwrap();
        let second = Batch {
            number: first.number,
            events: first.events.split_off(1),
        };
        for part in [first, second] {
            assert_eq!(queue.push(&record(11)), Err(DropCause::QueueFull));
            assert!(queue.has_batch_before(1));
            queue.finish(&part);
        }
        assert!(!queue.has_batch_before(1));
        assert_eq!(queue.push(&record(100)), Ok(()));
    }
}
