//! Pruning of row groups and pages by the statistics in an object's footer.

use std::ops::Range;

use parquet::{
    arrow::arrow_reader::RowSelection,
    file::{
        metadata::{ParquetMetaData, RowGroupMetaData},
        page_index::column_index::ColumnIndexMetaData,
        statistics::Statistics,
    },
};

use crate::{selection::ArchiveSelection, table::TableKind};

/// Evaluates a selection against the statistics of one object.
pub(crate) struct Pruner<'a> {
    pub(crate) metadata: &'a ParquetMetaData,
    pub(crate) table: TableKind,
    pub(crate) selection: &'a ArchiveSelection,
}

impl Pruner<'_> {
    /// Returns the indexes of the row groups that may hold selected rows.
    pub(crate) fn row_groups(&self) -> Vec<usize> {
        let groups = self.metadata.row_groups().iter().enumerate();
        groups
            .filter(|(_, group)| self.is_possible(|name| bounds(self.metadata, group, name)))
            .map(|(position, _)| position)
            .collect()
    }

    /// Returns the rows of the pages that may hold selected rows, numbered across the given row groups.
    pub(crate) fn pages(&self, groups: &[usize]) -> RowSelection {
        let mut ranges: Vec<Range<usize>> = Vec::new();
        let mut rows_before = 0;
        for group in groups {
            let rows = self
                .metadata
                .row_groups()
                .get(*group)
                .map_or(0, |group| group.num_rows() as usize);
            // Pages of different columns begin at different rows, so each column narrows the rows by itself.
            let all = 0..rows;
            let mut candidates = vec![all];
            for name in self.table.key_columns() {
                let pages = self.candidate_pages(*group, rows, name);
                candidates = match pages {
                    None => candidates,
                    Some(pages) => intersect(&candidates, &pages),
                };
            }
            ranges.extend(
                candidates
                    .into_iter()
                    .map(|range| range.start + rows_before..range.end + rows_before),
            );
            rows_before += rows;
        }
        RowSelection::from_consecutive_ranges(ranges.into_iter(), rows_before)
    }

    /// Returns the row ranges of one column's pages that may hold selected rows, or `None` if there are no statistics.
    fn candidate_pages(&self, group: usize, rows: usize, name: &str) -> Option<Vec<Range<usize>>> {
        let column = column(self.metadata, name)?;
        let bounds = self.metadata.column_index()?.get(group)?.get(column)?;
        let ColumnIndexMetaData::INT64(bounds) = bounds else {
            return None;
        };
        let offset_index = self.metadata.offset_index()?.get(group)?.get(column)?;
        let starts: Vec<usize> = offset_index
            .page_locations()
            .iter()
            .map(|page| page.first_row_index as usize)
            .collect();
        let ends = starts.iter().skip(1).copied().chain([rows]);
        let mut ranges = Vec::new();
        for (page, (start, end)) in starts.iter().zip(ends).enumerate() {
            let page_bounds = |column_name: &str| {
                if column_name == name {
                    Some((*bounds.min_value(page)?, *bounds.max_value(page)?))
                } else {
                    None
                }
            };
            if self.is_possible(page_bounds) {
                ranges.push(*start..end);
            }
        }
        Some(ranges)
    }

    /// Returns false if the bounds of the key columns exclude all selected rows. Unknown bounds exclude nothing.
    fn is_possible(&self, bounds: impl Fn(&str) -> Option<(i64, i64)>) -> bool {
        let Self {
            table, selection, ..
        } = self;
        // Parquet stores unsigned numbers as signed numbers with the same bits.
        let unsigned = |name| bounds(name).map(|(low, high)| (low as u64, high as u64));
        unsigned("site").is_none_or(|(low, high)| selection.may_match_sites(low, high))
            && unsigned("log_index")
                .is_none_or(|(low, high)| selection.may_match_indexes(low, high))
            && bounds(table.time_column())
                .is_none_or(|(low, high)| selection.may_match_times(low, high))
    }
}

/// Returns the minimum and maximum of a key column in a row group, as raw bits.
pub(crate) fn bounds(
    metadata: &ParquetMetaData,
    group: &RowGroupMetaData,
    name: &str,
) -> Option<(i64, i64)> {
    let column = group.columns().get(column(metadata, name)?)?;
    match column.statistics()? {
        Statistics::Int64(span) => Some((*span.min_opt()?, *span.max_opt()?)),
        _ => None,
    }
}

fn column(metadata: &ParquetMetaData, name: &str) -> Option<usize> {
    let schema = metadata.file_metadata().schema_descr();
    schema
        .columns()
        .iter()
        .position(|column| column.path().string() == name)
}

/// Returns the intersection of two sorted lists of ranges.
fn intersect(one: &[Range<usize>], other: &[Range<usize>]) -> Vec<Range<usize>> {
    let mut common = Vec::new();
    let (mut ones, mut others) = (one.iter().peekable(), other.iter().peekable());
    while let (Some(left), Some(right)) = (ones.peek(), others.peek()) {
        let range = left.start.max(right.start)..left.end.min(right.end);
        if !range.is_empty() {
            common.push(range);
        }
        if left.end <= right.end {
            ones.next()
        } else {
            others.next()
        };
    }
    common
}

#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::single_range_in_vec_init)]
mod tests {
    use ringtail_proto::{
        GroupId, LogIndex, SiteId, UnixMillis,
        stored::{EventBatch, SiteEvents, StoredEvent},
    };

    use super::*;
    use crate::{
        builder::{ArchiveBuilder, EntryHead},
        object_reader::ObjectReader,
        object_writer::{PAGE_ROWS_MAX, ROW_GROUP_ROWS_MAX},
    };

    const SITES: u64 = 300;
    const EVENTS_PER_SITE: usize = 1_000;

    fn many_sites() -> ObjectReader {
        let mut builder = ArchiveBuilder::new(GroupId(1));
        for site in 0..SITES {
            let entry = EntryHead {
                index: LogIndex(site + 1),
                leader_time: UnixMillis(1_000_000),
                version: 1,
            };
            let events = SiteEvents {
                site,
                events: vec![StoredEvent::default(); EVENTS_PER_SITE],
                import: None,
            };
            let codes = [0; EVENTS_PER_SITE];
            builder
                .events(entry, 0, &EventBatch::default(), &events, &codes)
                .unwrap();
        }
        let built = builder.finish().unwrap().swap_remove(0);
        ObjectReader::open("object", TableKind::Events, built.bytes).unwrap()
    }

    fn pruning<'a>(reader: &'a ObjectReader, selection: &'a ArchiveSelection) -> Pruner<'a> {
        Pruner {
            metadata: reader.metadata(),
            table: TableKind::Events,
            selection,
        }
    }

    #[test]
    fn reading_one_site_decodes_only_its_pages() {
        let reader = many_sites();
        let groups = reader.metadata().num_row_groups();
        let all: usize = SITES as usize * EVENTS_PER_SITE;
        assert_eq!(groups, all.div_ceil(ROW_GROUP_ROWS_MAX));
        for site in [0, 130, 131, SITES - 1] {
            let selection =
                ArchiveSelection::for_site(SiteId(site), LogIndex(0)..=LogIndex(u64::MAX));
            let every_group: Vec<usize> = (0..groups).collect();
            let decoded = pruning(&reader, &selection).pages(&every_group).row_count();
            assert!(decoded >= EVENTS_PER_SITE);
            assert!(decoded <= EVENTS_PER_SITE + 3 * PAGE_ROWS_MAX, "{decoded}");
            let rows = reader.select(&selection).unwrap();
            let rows: usize = rows.map(|batch| batch.unwrap().num_rows()).sum();
            assert_eq!(rows, EVENTS_PER_SITE);
        }
    }

    #[test]
    fn a_selection_outside_all_pages_decodes_nothing() {
        let reader = many_sites();
        let absent_site =
            ArchiveSelection::for_site(SiteId(SITES), LogIndex(0)..=LogIndex(u64::MAX));
        let too_late =
            ArchiveSelection::for_site(SiteId(1), LogIndex(SITES + 1)..=LogIndex(u64::MAX));
        // Site 1 has entry 2 only.
        let never = ArchiveSelection::for_site(SiteId(1), LogIndex(250)..=LogIndex(260));
        for selection in [absent_site, too_late, never] {
            assert_eq!(reader.select(&selection).unwrap().count(), 0);
            let pages = pruning(&reader, &selection).pages(&[0, 1, 2]);
            assert_eq!(pages.row_count(), 0);
        }
    }

    #[test]
    fn intersection_keeps_the_ranges_in_both_lists() {
        let check = |one: &[Range<usize>], other: &[Range<usize>], common: &[Range<usize>]| {
            assert_eq!(intersect(one, other), common);
            assert_eq!(intersect(other, one), common);
        };
        check(&[0..10, 20..30], &[5..25], &[5..10, 20..25]);
        check(&[0..10], &[10..20], &[]);
        check(&[0..10, 10..20], &[2..4, 6..18], &[2..4, 6..10, 10..18]);
        check(&[], &[0..5], &[]);
    }
}
