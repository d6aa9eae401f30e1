//! The course of a scan: each thread counts the visits of some windows, and then their rows are merged.

mod finished_days;
mod merge;
mod pass;
mod pass_group;

use std::sync::Arc;

pub use self::pass_group::{PassGroup, PassMember};
use self::{
    merge::{RowPositions, merge},
    pass::Pass,
};
use crate::{
    Field, People, RevenueConverter, ScanError, ScanQuery, ScanResult, ScanSource,
    distinct::ID_BINS,
};

/// A query with the data that it needs besides the visits.
#[derive(Clone, Copy)]
pub struct Scan<'a> {
    /// The query.
    pub query: &'a ScanQuery,
    /// The users and histories of the visits.
    pub people: Option<&'a Arc<People>>,
    /// If this is set, revenue is summed in the reporting currency.
    pub converter: Option<&'a Arc<RevenueConverter>>,
    /// For each bucket, the index of the bucket in whose rows it is counted, or nothing. A visitor with events in several
    /// merged buckets counts once, which summing their rows afterwards could not achieve.
    pub merged_into: &'a [u32],
    /// Whether distinct visitors are counted. Otherwise every row has none.
    pub counts_visitors: bool,
    /// If this is set, the scan shares its passes with the other members of a group.
    pub member: Option<&'a PassMember>,
}

impl<'a> Scan<'a> {
    /// Creates a scan that needs only the visits.
    #[must_use]
    pub const fn new(query: &'a ScanQuery) -> Self {
        Self {
            query,
            people: None,
            converter: None,
            merged_into: &[],
            counts_visitors: true,
            member: None,
        }
    }

    /// Runs the scan.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row is corrupt, or the scan is cancelled.
    pub fn run(&self, source: &ScanSource<'_>) -> Result<ScanResult, ScanError> {
        let (mut result, mut positions) = (ScanResult::default(), RowPositions::default());
        let has_no_groups =
            self.query.goals.is_empty() && self.query.group_by.contains(&Field::Goal);
        let buckets = self
            .query
            .buckets
            .first()
            .zip(self.query.buckets.last())
            .filter(|_| !has_no_groups);
        let Some(period) = buckets.map(|(first, last)| first.start.0..last.end.0) else {
            return Ok(result);
        };
        let mut first_bin = 0;
        while first_bin < ID_BINS {
            let count = |part| {
                let pass = Pass {
                    source,
                    period: &period,
                    part,
                    first_bin,
                };
                match self.member {
                    Some(member) => member.count(self, &pass),
                    None => pass.count_alone(self),
                }
            };
            let parts = if first_bin == 0 {
                self.reuse_finished_days(source, &period, count)?
            } else {
                count(period.clone())?
            };
            let end = parts
                .iter()
                .map(|it| it.ids.kept.end)
                .min()
                .unwrap_or(ID_BINS);
            merge(parts, first_bin..end, (&mut result, &mut positions), source)?;
            first_bin = end;
        }
        Ok(result)
    }
}
