//! Reads the entries of the index of visits.

use std::ops::Range;

use ringtail_analytics::{Dimension, block::IdSet};
use ringtail_proto::Reservation;

use super::{
    analyzer::{AnalysisSource, Analyzer},
    labels::Labels,
};
use crate::{
    Field, Filter, ScanError, ScanSource, field::Attribute, field_values::FieldValues,
    visit_index::IndexedVisit,
};

/// Returns the visits of some or all visitors that overlap a range, and the sources to which they refer.
/// It adds the visits to `memory`.
pub(crate) fn read_indexed_visits(
    scan: &ScanSource<'_>,
    range: Range<i64>,
    visitors: Option<&IdSet<u64>>,
    memory: &Reservation,
) -> Result<(Vec<IndexedVisit>, Vec<Option<String>>), ScanError> {
    let analyzer = Analyzer::new(AnalysisSource {
        scan,
        people: None,
        currency: None,
        converter: None,
        filter: Filter::everything(),
        events: 0,
    });
    let labels = Labels::new(&analyzer);
    let windows = analyzer.read_ranges(&[range], |window| {
        window.require_details();
        window.needs_times = false;
        let mut sources =
            FieldValues::new(Field::Dimension(Dimension::Source), &window.goal_matcher());
        let (mut visits, mut known) = (Vec::new(), Vec::new());
        window.for_each_visit(|visit| {
            let Some(first) = visit
                .segments
                .first()
                .filter(|it| visitors.is_none_or(|only| only.contains(&it.segment.owner())))
            else {
                return Ok(());
            };
            let (owner, (run_first_ms, run_last_ms)) = (first.segment.owner(), first.segment.run);
            let source = sources.number(
                visit.attributes.attribute(Attribute::Acquisition),
                visit.blocks(),
            );
            let flag = |is_set, flag| if is_set { flag } else { 0 };
            visits.push(IndexedVisit {
                owner,
                run_first_ms,
                run_ms: u32::try_from(run_last_ms - run_first_ms).unwrap_or(u32::MAX),
                source_and_flags: labels.translate(&mut known, source, || {
                    sources.text(source).map(|it| it.to_string())
                }) | flag(visit.attributes.is_attended, IndexedVisit::ATTENDED)
                    | flag(owner != visit.key.visitor, IndexedVisit::ABSENT)
                    | flag(visit.has_lasting_id(), IndexedVisit::LASTING_ID)
                    | flag(
                        first.time_ms(first.segment.first) != run_first_ms,
                        IndexedVisit::CONTINUES_RUN,
                    ),
            });
            Ok(())
        })?;
        memory.grow(size_of_val(visits.as_slice()))?;
        Ok(visits.into_boxed_slice())
    })?;
    let mut visits = Vec::with_capacity(windows.iter().map(|it| it.len()).sum());
    visits.extend(windows.into_iter().flatten());
    Ok((visits, labels.into_list()))
}
