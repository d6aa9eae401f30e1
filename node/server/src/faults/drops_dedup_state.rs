//! A site state machine that loses its deduplication state on restart. Neither stored rows nor log replay restore it.

use std::{any::Any, ops::ControlFlow};

use bytes::Bytes;
use ringtail_aggregator::Aggregator;
use ringtail_partition::{
    ApplyAt, DirtyState, SiteChange, SiteMachine, SiteMachineError, SiteMachineState, SiteMemory,
};
use ringtail_proto::{
    LogIndex, RowReadError, RowReader, RowWrite, SiteGeneration, SiteId, SiteRow, UnixMillis,
    Verdict, VisitPart, stored::SiteEvents,
};

pub(super) struct DropsDedupState {
    /// The start time of the node. Earlier entries are being replayed.
    pub(super) started: UnixMillis,
}

impl SiteMachine for DropsDedupState {
    fn load(
        &self,
        site: SiteGeneration,
        rules: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError> {
        let state = Aggregator::default().load(site, rules, &IdHidingReader(rows))?;
        Ok(Box::new(StateWithoutDedup {
            state,
            started: self.started,
        }))
    }

    fn roll_up(
        &self,
        site: SiteId,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError> {
        Aggregator::default().roll_up(site, rows)
    }

    fn visits(&self, row: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError> {
        Aggregator::default().visits(row)
    }
}

struct StateWithoutDedup {
    state: Box<dyn SiteMachineState>,
    started: UnixMillis,
}

impl SiteMachineState for StateWithoutDedup {
    fn applied(&self) -> LogIndex {
        self.state.applied()
    }

    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError> {
        let rows = &IdHidingReader(rows);
        match change {
            SiteChange::Events { batch, events } if at.leader_time < self.started => {
                let events = &with_altered_ids(events);
                self.state
                    .apply(at, SiteChange::Events { batch, events }, rows)
            }
            change => self.state.apply(at, change, rows),
        }
    }

    fn skip_poisoned(&mut self, at: ApplyAt) {
        self.state.skip_poisoned(at);
    }

    fn dirty_state(&self) -> DirtyState {
        self.state.dirty_state()
    }

    fn checkpoint(&mut self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        self.state.checkpoint(&IdHidingReader(rows))
    }

    fn load_hot_state(&mut self, rows: &dyn RowReader) -> Result<(), SiteMachineError> {
        self.state.load_hot_state(&IdHidingReader(rows))
    }

    fn memory(&self) -> SiteMemory {
        self.state.memory()
    }

    fn view(&self) -> Box<dyn Any + Send + Sync> {
        self.state.view()
    }

    fn boxed_clone(&self) -> Box<dyn SiteMachineState> {
        Box::new(Self {
            state: self.state.boxed_clone(),
            started: self.started,
        })
    }

    fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], SiteMachineError> {
        self.state.state_hash(&IdHidingReader(rows))
    }
}

/// Changes the event IDs, so that a retry of one of these events is not recognized as a duplicate.
fn with_altered_ids(events: &SiteEvents) -> SiteEvents {
    let mut events = events.clone();
    for event in &mut events.events {
        event.id_high = !event.id_high;
    }
    events
}

/// A row reader that hides the rows with counted event IDs.
struct IdHidingReader<'a>(&'a dyn RowReader);

fn is_hidden(row: SiteRow) -> bool {
    matches!(row, SiteRow::Ids(..) | SiteRow::IdFilter(_))
}

impl RowReader for IdHidingReader<'_> {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        if is_hidden(row) {
            Ok(None)
        } else {
            self.0.get(row)
        }
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        self.0.range(from, to, &mut |row, value| {
            if is_hidden(row) {
                ControlFlow::Continue(())
            } else {
                visit(row, value)
            }
        })
    }
}
