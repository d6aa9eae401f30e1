//! Sites that do not know which events they counted before this start: neither their rows nor the replayed log say it.

use std::{any::Any, ops::ControlFlow};

use bytes::Bytes;
use ringtail_aggregator::Aggregator;
use ringtail_partition::{
    ApplyAt, SiteChange, DirtyState, SiteMachine, SiteMachineError, SiteMachineState,
};
use ringtail_proto::{
    LogIndex, RowReadError, RowReader, RowWrite, SiteGeneration, SiteId, SiteRow, UnixMillis,
    Verdict, VisitPart, stored::SiteEvents,
};

pub(super) struct ForgetfulMachine {
    /// Entries of before are replayed.
    pub(super) started: UnixMillis,
}

impl SiteMachine for ForgetfulMachine {
    fn load(
        &self,
        site: SiteGeneration,
        rules: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError> {
        let state = Aggregator.load(site, rules, &WithoutIds(rows))?;
        Ok(Box::new(ForgetfulState {
            state,
            started: self.started,
        }))
    }

    fn roll_up(
        &self,
        site: SiteId,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError> {
        Aggregator.roll_up(site, rows)
    }

    fn visits(&self, row: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError> {
        Aggregator.visits(row)
    }
}

struct ForgetfulState {
    state: Box<dyn SiteMachineState>,
    started: UnixMillis,
}

impl SiteMachineState for ForgetfulState {
    fn applied(&self) -> LogIndex {
        self.state.applied()
    }

    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError> {
        let rows = &WithoutIds(rows);
        match change {
            SiteChange::Events { batch, events } if at.leader_time < self.started => {
                let events = &under_other_ids(events);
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
        self.state.checkpoint(&WithoutIds(rows))
    }

    fn view(&self) -> Box<dyn Any + Send + Sync> {
        self.state.view()
    }

    fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], SiteMachineError> {
        self.state.state_hash(&WithoutIds(rows))
    }
}

/// Whoever sends one of them again sends one that is not known.
fn under_other_ids(events: &SiteEvents) -> SiteEvents {
    let mut events = events.clone();
    for event in &mut events.events {
        event.id_high = !event.id_high;
    }
    events
}

/// Rows of a site without those of the ids that were counted.
struct WithoutIds<'a>(&'a dyn RowReader);

fn is_hidden(row: SiteRow) -> bool {
    matches!(row, SiteRow::Ids(..) | SiteRow::IdFilter(_))
}

impl RowReader for WithoutIds<'_> {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        match is_hidden(row) {
            true => Ok(None),
            false => self.0.get(row),
        }
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        self.0
            .range(from, to, &mut |row, value| match is_hidden(row) {
                true => ControlFlow::Continue(()),
                false => visit(row, value),
            })
    }
}
