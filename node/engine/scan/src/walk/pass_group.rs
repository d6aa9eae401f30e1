//! Lets the concurrent scans of a view share a pass over their period.
//!
//! The members of a group take turns, so together they use the threads of one scan. A member that needs a pass posts its scan and
//! yields its turn. Once all members wait like this, the first one makes the pass for all scans that read the same data.

use std::{
    ops::Range,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use ringtail_analytics::RangeVersion;
use ringtail_proto::{Generation, LogIndex, UnixMillis};

use super::{Scan, merge::PartialRows, pass::Pass};
use crate::{Measure, RevenueConverter, ScanError, ScanQuery, windows::BlockForm};

/// How often a waiting member checks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Queries of one site that share their passes.
#[derive(Default)]
pub struct PassGroup {
    state: Mutex<GroupState>,
    changed: Condvar,
}

#[derive(Default)]
struct GroupState {
    /// The members in the order in which they joined.
    members: Vec<MemberState>,
    /// The member who has the turn.
    turn: Option<usize>,
}

enum MemberState {
    /// The member is running or ready to run.
    Active,
    /// The member waits for a pass.
    Posted(Arc<PostedScan>),
    /// Another member's pass has counted these rows.
    Served(Vec<PartialRows>),
    Gone,
}

/// A scan that another member can count.
struct PostedScan {
    input: PassInput,
    query: ScanQuery,
    converter: Option<Arc<RevenueConverter>>,
    merged_into: Vec<u32>,
    counts_visitors: bool,
}

/// Identifies the data that a pass reads. Queries with different views of a site can still agree on its finished days.
#[derive(PartialEq, Eq)]
struct PassInput {
    generation: Generation,
    period_start_ms: i64,
    part: Range<i64>,
    is_last_part: bool,
    form: BlockForm,
    visits: RangeVersion,
    /// The version of the ledger and whether histories are needed, if the scan needs people.
    people: Option<(LogIndex, bool)>,
}

/// A query's membership in a group. It ends on drop.
pub struct PassMember {
    group: Arc<PassGroup>,
    number: usize,
}

impl PassGroup {
    /// Adds a member, which must [wait for its turn](PassMember::wait_for_turn) before it works.
    #[must_use]
    pub fn join(self: &Arc<Self>) -> PassMember {
        let mut state = self.lock();
        state.members.push(MemberState::Active);
        PassMember {
            group: Arc::clone(self),
            number: state.members.len() - 1,
        }
    }

    fn lock(&self) -> MutexGuard<'_, GroupState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl GroupState {
    fn replace(&mut self, member: usize, state: MemberState) -> MemberState {
        std::mem::replace(
            self.members
                .get_mut(member)
                .expect("members are never removed"),
            state,
        )
    }

    /// Returns the member who gets the next turn.
    fn next(&self) -> Option<usize> {
        let with_work = self
            .members
            .iter()
            .position(|it| matches!(it, MemberState::Active | MemberState::Served(_)));
        with_work.or_else(|| {
            self.members
                .iter()
                .position(|it| matches!(it, MemberState::Posted(_)))
        })
    }

    /// Returns the posted scans with an input, and their members. Those without distinct ids come first, because they need little memory.
    fn posted(&self, input: &PassInput) -> Vec<(usize, Arc<PostedScan>)> {
        let mut posted = Vec::from_iter(self.members.iter().enumerate().filter_map(
            |(number, it)| match it {
                MemberState::Posted(scan) if scan.input == *input => {
                    Some((number, Arc::clone(scan)))
                }
                _ => None,
            },
        ));
        posted.sort_by_key(|(_, it)| it.counts_visitors || it.query.has_measure(Measure::Users));
        posted
    }
}

impl PassMember {
    /// Waits until this member has the turn.
    ///
    /// # Errors
    /// Fails if the query is cancelled first.
    pub fn wait_for_turn(&self, is_cancelled: &dyn Fn() -> bool) -> Result<(), ScanError> {
        let must_wait =
            |state: &mut GroupState| state.turn.or_else(|| state.next()) != Some(self.number);
        loop {
            let waited =
                self.group
                    .changed
                    .wait_timeout_while(self.group.lock(), POLL_INTERVAL, must_wait);
            let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
            if !must_wait(&mut state) {
                state.turn = Some(self.number);
                return Ok(());
            }
            // The check can block.
            drop(state);
            if is_cancelled() {
                return Err(ScanError::Cancelled);
            }
        }
    }

    fn yield_turn(&self, new: MemberState) {
        let mut state = self.group.lock();
        state.replace(self.number, new);
        state.turn.take_if(|it| *it == self.number);
        self.group.changed.notify_all();
    }

    /// Returns each thread's rows of a scan, from this member's pass or from another's.
    pub(super) fn count(
        &self,
        scan: &Scan<'_>,
        pass: &Pass<'_>,
    ) -> Result<Vec<PartialRows>, ScanError> {
        let Some(own) = PostedScan::new(scan, pass).map(Arc::new) else {
            return pass.count_alone(scan);
        };
        self.yield_turn(MemberState::Posted(Arc::clone(&own)));
        self.wait_for_turn(pass.source.is_cancelled)?;
        if let MemberState::Served(rows) =
            self.group.lock().replace(self.number, MemberState::Active)
        {
            return Ok(rows);
        }
        let others = self.group.lock().posted(&own.input);
        let scans = Vec::from_iter(others.iter().map(|(_, it)| it.as_scan()));
        // A member who leaves drops its references to its scan.
        let awaited = || {
            others
                .iter()
                .take_while(|(_, it)| Arc::strong_count(it) > 1)
                .count()
        };
        let mut by_scan = match pass.count(scan, &scans, &awaited) {
            Err(ScanError::TooManyEvents) if !others.is_empty() => return pass.count_alone(scan),
            by_scan => by_scan?,
        };
        let mut state = self.group.lock();
        for ((number, _), rows) in others.iter().zip(by_scan.drain(1..)) {
            if let Some(member @ MemberState::Posted(_)) = state.members.get_mut(*number) {
                *member = MemberState::Served(rows);
            }
        }
        Ok(by_scan.swap_remove(0))
    }
}

impl Drop for PassMember {
    fn drop(&mut self) {
        self.yield_turn(MemberState::Gone);
    }
}

impl PostedScan {
    /// Returns `None` if the pass reads only cached data, or if the scan holds too much memory of its own to wait for others.
    fn new(scan: &Scan<'_>, pass: &Pass<'_>) -> Option<Self> {
        let (view, form) = (pass.source.view, scan.query.block_form());
        let history = scan.people.and_then(|it| it.history.as_ref());
        if form == BlockForm::Sales
            || pass.first_bin > 0
            || history.is_some_and(|it| !it.index.has_everyone)
        {
            return None;
        }
        let start_ms = if history.is_some() {
            i64::MIN
        } else {
            pass.period.start
        };
        Some(Self {
            input: PassInput {
                generation: pass.source.generation,
                period_start_ms: pass.period.start,
                part: pass.part.clone(),
                is_last_part: pass.part.end == pass.period.end,
                form,
                visits: view.version(UnixMillis(start_ms), UnixMillis(pass.part.end)),
                people: scan
                    .people
                    .map(|_| (view.ledger_version(), history.is_some())),
            },
            query: scan.query.clone(),
            converter: scan.converter.cloned(),
            merged_into: scan.merged_into.to_vec(),
            counts_visitors: scan.counts_visitors,
        })
    }

    fn as_scan(&self) -> Scan<'_> {
        Scan {
            converter: self.converter.as_ref(),
            merged_into: &self.merged_into,
            counts_visitors: self.counts_visitors,
            ..Scan::new(&self.query)
        }
    }
}
