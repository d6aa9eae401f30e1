//! The partitions' site machine traits, implemented for `GenerationState`.

use std::{
    any::Any,
    sync::{Arc, Mutex},
};

use ringtail_analytics::{
    GenerationState, RollUpError, RowError, RuleSetError, SiteHeader, StateError, archived_visits,
    block::{JoinLimits, join_days},
    build_link_index, check_link_index, check_rollups, roll_up,
};
use ringtail_partition::{
    ApplyAt, DirtyState, ReplicaHash, SiteChange, SiteMachine, SiteMachineError, SiteMachineState,
    SiteMemory,
};
use ringtail_proto::{
    Feature, HourStart, LogIndex, RowReader, RowWrite, SiteGeneration, SiteId, Verdict, VisitPart,
    stored::SiteErasure,
};

use crate::shared_rules::shared_rules;

/// The maximum number of days that one background job rolls up, so that it never occupies a thread for long.
const ROLL_UP_DAYS_MAX: usize = 2;
/// A site with fewer links gets no link index, because a query reads all of them in a few milliseconds.
const INDEXED_LINKS_MIN: usize = 1_000;
/// The number of rows that one background job adds to a link index.
const LINK_INDEX_STEP_ROWS: usize = 20_000;

/// The site machine that builds site states from log entries. By default it joins no days.
#[derive(Clone, Default)]
pub struct Aggregator {
    has_feature: Option<Arc<dyn Fn(Feature) -> bool + Send + Sync>>,
    /// A step of joining takes tens of megabytes, so the partitions of a node take turns.
    joining: Arc<Mutex<()>>,
}

impl Aggregator {
    /// Creates a machine that also [joins finished days](join_days) and [indexes links](build_link_index),
    /// as far as the features of its ring allow.
    pub fn joining_days(has_feature: impl Fn(Feature) -> bool + Send + Sync + 'static) -> Self {
        Self {
            has_feature: Some(Arc::new(has_feature)),
            joining: Arc::default(),
        }
    }
}

impl SiteMachine for Aggregator {
    fn load(
        &self,
        site: SiteGeneration,
        rules: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError> {
        let rules = shared_rules(rules).map_err(rules_error)?;
        let state = GenerationState::load(site, rules, rows).map_err(state_error)?;
        Ok(Box::new(AggregatedSite(state)))
    }

    fn roll_up(
        &self,
        _site: SiteId,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError> {
        let Some(header) = SiteHeader::load(rows).map_err(state_error)? else {
            return Ok(Vec::new());
        };
        let Some(hot_from) = header.hot_from else {
            return Ok(Vec::new());
        };
        let (zone, key) = (&header.zone, header.sketch_key);
        let mut writes =
            roll_up(rows, zone, hot_from, key, ROLL_UP_DAYS_MAX).map_err(roll_up_error)?;
        let has_feature = |feature| self.has_feature.as_ref().is_some_and(|has| has(feature));
        if writes.is_empty() && has_feature(Feature::LinkIndex) {
            writes = build_link_index(rows, INDEXED_LINKS_MIN, LINK_INDEX_STEP_ROWS)
                .map_err(state_error)?;
        }
        if writes.is_empty() && has_feature(Feature::JoinedDays) {
            let _turn = self.joining.lock();
            let limits = JoinLimits {
                with_supplements: has_feature(Feature::JoinedSupplements),
                ..JoinLimits::default()
            };
            return join_days(rows, &header, limits).map_err(SiteMachineError::Read);
        }
        Ok(writes)
    }

    fn check_rollups(
        &self,
        rows: &dyn RowReader,
        from: HourStart,
    ) -> Result<Option<(Vec<RowWrite>, HourStart)>, SiteMachineError> {
        if from == HourStart(i64::MIN) {
            // The link index belongs to no month, so it takes the first step.
            return Ok(Some((
                check_link_index(rows).map_err(state_error)?,
                HourStart(i64::MIN + 1),
            )));
        }
        match SiteHeader::load(rows).map_err(state_error)? {
            Some(header) => check_rollups(rows, &header, from).map_err(roll_up_error),
            None => Ok(None),
        }
    }

    fn visits(&self, row: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError> {
        archived_visits(row).map_err(row_error)
    }
}

/// The state of one site. Its views are [`ringtail_analytics::SiteView`].
struct AggregatedSite(GenerationState);

impl SiteMachineState for AggregatedSite {
    fn applied(&self) -> LogIndex {
        self.0.state().index()
    }

    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError> {
        match change {
            SiteChange::Events { batch, events } => {
                let applied = self
                    .0
                    .apply_events(at.index, at.leader_time, batch, events, rows);
                applied.map_err(state_error)
            }
            SiteChange::Command(command) => {
                self.0
                    .apply_command(at.index, at.leader_time, command, rows)
                    .map_err(state_error)?;
                Ok(Vec::new())
            }
        }
    }

    fn skip_poisoned(&mut self, at: ApplyAt) {
        self.0.skip_poisoned(at.index, at.leader_time);
    }

    fn presume_erased(&mut self, erasure: &SiteErasure) {
        self.0.presume_erased(erasure);
    }

    fn dirty_state(&self) -> DirtyState {
        let state = self.0.state();
        DirtyState {
            dirty_since: state.dirty_since(),
            // A change to a stored visit waits for a checkpoint as a late event does.
            pending_late: state.pending_late().max(state.is_incomplete().into()),
            is_checkpoint_requested: state.needs_checkpoint(),
            has_unwritten_rows: self.0.has_unwritten_rows(),
        }
    }

    fn checkpoint(&mut self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        self.0.checkpoint(rows).map_err(state_error)
    }

    fn checkpoint_and_unload(
        &mut self,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError> {
        self.0.checkpoint_and_unload(rows).map_err(state_error)
    }

    fn load_hot_state(&mut self, rows: &dyn RowReader) -> Result<(), SiteMachineError> {
        self.0.load_hot_state(rows).map_err(state_error)
    }

    fn prepare_view(&mut self, rows: &dyn RowReader) -> Result<(), SiteMachineError> {
        self.0.merge_late_orders(rows).map_err(state_error)
    }

    fn memory(&self) -> SiteMemory {
        let state = self.0.state();
        SiteMemory {
            bytes: state.memory_bytes() as u64,
            hot_state_bytes: state.hot_state_bytes() as u64,
            is_cold: state.is_cold(),
            can_unload: state.can_unload(),
        }
    }

    fn view(&self) -> Box<dyn Any + Send + Sync> {
        Box::new(self.0.state().view())
    }

    fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], SiteMachineError> {
        self.0.state_hash(rows).map_err(state_error)
    }

    fn replica_hash(&self, rows: &dyn RowReader) -> Result<ReplicaHash, SiteMachineError> {
        let hashes = self.0.content_hashes(rows).map_err(state_error)?;
        Ok(ReplicaHash {
            exact: hashes.exact,
            totals: hashes.totals,
            has_folded_values: hashes.has_folded_values,
        })
    }

    fn boxed_clone(&self) -> Box<dyn SiteMachineState> {
        Box::new(Self(self.0.clone()))
    }
}

fn roll_up_error(error: RollUpError) -> SiteMachineError {
    match error {
        RollUpError::Read(error) => SiteMachineError::Read(error),
        corruption => SiteMachineError::Damaged {
            message: corruption.to_string(),
        },
    }
}

fn rules_error(error: RuleSetError) -> SiteMachineError {
    match error {
        RuleSetError::Newer { found, known } => SiteMachineError::Newer { found, known },
        error => SiteMachineError::Damaged {
            message: format!("rules: {error}"),
        },
    }
}

fn row_error(error: RowError) -> SiteMachineError {
    match error {
        RowError::Newer { found, known } => SiteMachineError::Newer { found, known },
        error => SiteMachineError::Damaged {
            message: error.to_string(),
        },
    }
}

fn state_error(error: StateError) -> SiteMachineError {
    match error {
        StateError::Read(error) => SiteMachineError::Read(error),
        StateError::Row {
            source: source @ RowError::Newer { .. },
            ..
        } => row_error(source),
        StateError::Row { .. } | StateError::Missing { .. } | StateError::Rollup(_) => {
            SiteMachineError::Damaged {
                message: error.to_string(),
            }
        }
    }
}
