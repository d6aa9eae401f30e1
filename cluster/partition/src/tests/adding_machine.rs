//! A test state machine that adds numbers, counts each id once and supports injected failures.

use std::{
    any::Any,
    collections::BTreeSet,
    ops::ControlFlow,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use parking_lot::Mutex;
use ringtail_proto::{
    DropReason, HourStart, LogIndex, RowReadError, RowReader, RowWrite, SiteGeneration, SiteId,
    SiteRow, Verdict, VisitPart, stored::StoredEvent,
};

use super::world::take_one;
use crate::machine::{
    ApplyAt, DirtyState, SiteChange, SiteMachine, SiteMachineError, SiteMachineState, SiteMemory,
};

/// Actions that an event triggers in addition to adding. They are passed in the field `engaged_ms`.
pub(super) const ADD: u32 = 0;
pub(super) const PANIC: u32 = 1;
pub(super) const REJECT: u32 = 2;
pub(super) const REQUEST_CHECKPOINT: u32 = 3;
pub(super) const LATE: u32 = 4;
pub(super) const CHANGE_ROWS: u32 = 5;

const DAY: SiteRow = SiteRow::DayRollup(HourStart(0), 0);

#[derive(Default)]
pub(super) struct AddingMachine {
    /// Kills the next actor that reads its dirty state, with an uncaught panic.
    pub(super) kills_actor: Arc<AtomicBool>,
    /// Makes the next checkpoint panic.
    pub(super) panics_at_checkpoint: Arc<AtomicBool>,
    /// Runs inside the next checkpoint.
    pub(super) during_checkpoint: CheckpointHook,
    pub(super) loads: AtomicUsize,
    /// The number of loads that will fail with a read error.
    pub(super) failing_loads: AtomicU64,
    /// Makes the next load report a damaged row.
    pub(super) finds_damage: AtomicBool,
    /// The id of a site whose loads panic, or 0.
    pub(super) panicking_site: AtomicU64,
}

/// A function that runs once, on the thread that encodes a checkpoint.
pub(super) type CheckpointHook = Arc<Mutex<Option<Box<dyn FnOnce() + Send>>>>;

/// A site's state. Ids since the last checkpoint are in memory, and older ones are in rows.
#[derive(Clone, Default)]
pub(super) struct Adder {
    index: LogIndex,
    sum: u64,
    count: u64,
    poisoned: u64,
    commands: u64,
    new_ids: BTreeSet<u64>,
    dirty_since: Option<LogIndex>,
    late: usize,
    wants_checkpoint: bool,
    has_unwritten_rows: bool,
    kills_actor: Arc<AtomicBool>,
    panics_at_checkpoint: Arc<AtomicBool>,
    during_checkpoint: CheckpointHook,
}

/// The memory that each state reports.
pub(super) const STATE_BYTES: u64 = 100_000;

/// The view that queries receive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sum {
    pub(super) index: u64,
    pub(super) sum: u64,
    pub(super) count: u64,
    pub(super) poisoned: u64,
    pub(super) commands: u64,
    pub(super) new_ids: BTreeSet<u64>,
}

impl AddingMachine {
    fn adder(&self) -> Adder {
        Adder {
            kills_actor: self.kills_actor.clone(),
            panics_at_checkpoint: self.panics_at_checkpoint.clone(),
            during_checkpoint: self.during_checkpoint.clone(),
            ..Adder::default()
        }
    }
}

impl SiteMachine for AddingMachine {
    fn load(
        &self,
        site: SiteGeneration,
        _: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError> {
        self.loads.fetch_add(1, Ordering::Relaxed);
        let panicking = self.panicking_site.load(Ordering::Relaxed);
        assert_ne!(site.site.0, panicking, "injected panic during a load");
        if take_one(&self.failing_loads) {
            let message = "injected read error".to_owned();
            return Err(RowReadError::Store(message).into());
        }
        if self.finds_damage.swap(false, Ordering::Relaxed) {
            let message = "injected damage".to_owned();
            return Err(SiteMachineError::Damaged { message });
        }
        let Some(mut row) = rows.get(SiteRow::Site)? else {
            return Ok(Box::new(self.adder()));
        };
        Ok(Box::new(Adder {
            index: LogIndex(row.get_u64()),
            sum: row.get_u64(),
            count: row.get_u64(),
            poisoned: row.get_u64(),
            commands: row.get_u64(),
            ..self.adder()
        }))
    }

    /// Updates the day rollup, which stores the number of hourly rollups, in a single step.
    fn roll_up(&self, _: SiteId, rows: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        let value = Some(Bytes::from(pages(rows)?.to_string()));
        let row = DAY;
        Ok(if rows.get(row)? == value {
            Vec::new()
        } else {
            vec![RowWrite { row, value }]
        })
    }

    /// Returns no visits, because this machine writes no hour rows.
    fn visits(&self, _: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError> {
        Ok(Vec::new())
    }
}

impl SiteMachineState for Adder {
    fn applied(&self) -> LogIndex {
        self.index
    }

    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError> {
        assert!(at.index >= self.index, "entries come in order");
        self.index = at.index;
        self.dirty_since.get_or_insert(at.index);
        match change {
            SiteChange::Command(_) => {
                self.commands += 1;
                Ok(Vec::new())
            }
            SiteChange::Events { events, .. } => events
                .events
                .iter()
                .map(|event| self.add(event, rows))
                .collect(),
        }
    }

    fn skip_poisoned(&mut self, at: ApplyAt) {
        self.index = at.index;
        self.dirty_since.get_or_insert(at.index);
        self.poisoned += 1;
    }

    fn dirty_state(&self) -> DirtyState {
        assert!(
            !self.kills_actor.swap(false, Ordering::Relaxed),
            "killed by the test"
        );
        DirtyState {
            dirty_since: self.dirty_since,
            pending_late: self.late,
            is_checkpoint_requested: self.wants_checkpoint,
            has_unwritten_rows: self.has_unwritten_rows,
        }
    }

    fn checkpoint(&mut self, _: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        let ids = std::mem::take(&mut self.new_ids);
        let hook = self.during_checkpoint.lock().take();
        if let Some(hook) = hook {
            hook();
        }
        assert!(
            !self.panics_at_checkpoint.swap(false, Ordering::Relaxed),
            "injected panic during a checkpoint"
        );
        let mut row = BytesMut::new();
        for number in [
            self.index.0,
            self.sum,
            self.count,
            self.poisoned,
            self.commands,
        ] {
            row.put_u64(number);
        }
        self.dirty_since = None;
        self.late = 0;
        self.wants_checkpoint = false;
        self.has_unwritten_rows = false;
        let hour = HourStart(self.index.0 as i64);
        let list: BytesMut = ids.iter().flat_map(|id| id.to_be_bytes()).collect();
        Ok([
            (SiteRow::Site, row.freeze()),
            (SiteRow::Ids(HourStart(0), self.index), list.freeze()),
            (SiteRow::HourRollup(hour), Bytes::from_static(b"page")),
        ]
        .map(|(row, value)| RowWrite {
            row,
            value: Some(value),
        })
        .into())
    }

    fn memory(&self) -> SiteMemory {
        SiteMemory {
            bytes: STATE_BYTES,
            ..SiteMemory::default()
        }
    }

    fn view(&self) -> Box<dyn Any + Send + Sync> {
        Box::new(Sum {
            index: self.index.0,
            sum: self.sum,
            count: self.count,
            poisoned: self.poisoned,
            commands: self.commands,
            new_ids: self.new_ids.clone(),
        })
    }

    fn boxed_clone(&self) -> Box<dyn SiteMachineState> {
        Box::new(self.clone())
    }

    fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], SiteMachineError> {
        let mut ids = stored_ids(rows)?;
        assert!(
            ids.is_disjoint(&self.new_ids),
            "an id is in memory and in rows"
        );
        ids.extend(&self.new_ids);
        let mut hash = [0; 32];
        let folded = ids
            .iter()
            .fold(7_u64, |hash, id| hash.wrapping_mul(31).wrapping_add(*id));
        let numbers = [self.index.0, self.sum, self.poisoned, folded];
        for (part, number) in hash.chunks_mut(8).zip(numbers) {
            part.copy_from_slice(&number.to_be_bytes());
        }
        Ok(hash)
    }
}

impl Adder {
    fn add(
        &mut self,
        event: &StoredEvent,
        rows: &dyn RowReader,
    ) -> Result<Verdict, SiteMachineError> {
        if self.new_ids.contains(&event.id_low) || stored_ids(rows)?.contains(&event.id_low) {
            return Ok(Verdict::Duplicate);
        }
        self.new_ids.insert(event.id_low);
        self.sum += event.visitor;
        self.count += 1;
        match event.engaged_ms {
            PANIC => panic!("injected panic"),
            REJECT => Err(SiteMachineError::Poisoned {
                message: "injected poisoned entry".to_owned(),
            }),
            CHANGE_ROWS => {
                self.has_unwritten_rows = true;
                Ok(Verdict::Accepted)
            }
            REQUEST_CHECKPOINT => {
                self.wants_checkpoint = true;
                Ok(Verdict::Accepted)
            }
            LATE => {
                self.late += 1;
                Ok(Verdict::Late)
            }
            _ => Ok(Verdict::Accepted),
        }
    }
}

pub(super) const POISONED: Verdict = Verdict::Dropped(DropReason::Poisoned);

/// Returns all ids in the rows.
pub(super) fn stored_ids(rows: &dyn RowReader) -> Result<BTreeSet<u64>, SiteMachineError> {
    let mut ids = BTreeSet::new();
    rows.range(
        SiteRow::Ids(HourStart(0), LogIndex(0)),
        SiteRow::Ids(HourStart(0), LogIndex(u64::MAX)),
        &mut |_, mut list| {
            while list.has_remaining() {
                ids.insert(list.get_u64());
            }
            ControlFlow::Continue(())
        },
    )?;
    Ok(ids)
}

/// Returns the number of hourly rollups in the rows.
pub(super) fn pages(rows: &dyn RowReader) -> Result<usize, SiteMachineError> {
    let mut pages = 0;
    rows.range(
        SiteRow::HourRollup(HourStart(i64::MIN)),
        SiteRow::HourRollup(HourStart(i64::MAX)),
        &mut |_, _| {
            pages += 1;
            ControlFlow::Continue(())
        },
    )?;
    Ok(pages)
}

/// Returns the number of hourly rollups that the day rollup has recorded.
pub(super) fn rolled_up_pages(rows: &dyn RowReader) -> Option<String> {
    let page = rows.get(DAY).unwrap()?;
    Some(String::from_utf8(page.to_vec()).unwrap())
}
