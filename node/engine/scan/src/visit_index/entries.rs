//! Reads the lists of visitors of a range: from joined days where they have one, and otherwise from the blocks.

use std::{
    ops::{ControlFlow, Range},
    sync::{Mutex, PoisonError},
};

use ringtail_analytics::{
    StateError,
    block::{JoinedHours, TextTable, VisitBlock, VisitorEntry, VisitorList},
};
use ringtail_proto::{Reservation, UnixMillis};

use crate::{
    ScanError, ScanSource, site_visits::row_error_for, stored_blocks::StoredPart,
    whole_visits::VISIT_MS_MAX,
};

/// The approximate memory of a source apart from its text.
const SOURCE_BYTES: usize = 16;

impl ScanSource<'_> {
    /// Calls `each` on several threads with lists that together have every segment of a range once. Unless the range
    /// consists of local days, they can have further segments.
    pub(crate) fn for_each_visitor_list(
        &self,
        days: &Range<i64>,
        each: impl Fn(VisitorList) -> Result<(), ScanError> + Sync,
    ) -> Result<(), ScanError> {
        // A visit that continues past the expiry has its source in an expired hour, which is still stored.
        let first_ms = self.view.visits_from_ms();
        let start_ms = if days.start > first_ms {
            days.start
        } else {
            first_ms.saturating_sub(VISIT_MS_MAX)
        };
        let list_of = |block: &VisitBlock| {
            let _memory = self.reserve(block.memory_bytes())?;
            Ok::<_, ScanError>(VisitorList::of(block).map_err(row_error_for(block))?)
        };
        let hot = self
            .view
            .hot_blocks(UnixMillis(days.start), UnixMillis(days.end));
        for block in hot
            .blocks
            .iter()
            .filter(|it| (start_ms..days.end).contains(&it.hour.0))
        {
            each(list_of(block)?)?;
        }
        let add_stored = |mut list: VisitorList| {
            self.check()?;
            self.count_read(size_of_val(list.entries.as_slice()))?;
            list.entries
                .retain(|it| it.run().1 >= first_ms && !hot.supersedes(it.visitor(), it.run()));
            each(list).map(ControlFlow::Continue)
        };
        let stored = start_ms..days.end.min(self.view.hot_from().0);
        let load =
            |joined: &JoinedHours| Ok(joined.load_visitors(self.rows).map_err(StateError::from)?);
        let read_day = |day: &Range<i64>| {
            self.for_each_part(day.clone(), load, |part| match part {
                StoredPart::Joined(list) => add_stored(list),
                StoredPart::Hours(hours) => {
                    self.for_each_hour(hours, |hour| add_stored(list_of(&hour)?))
                }
            })
        };
        self.map(
            &Vec::from_iter(self.view.zone().split_at_midnight(stored)),
            read_day,
        )
        .map(drop)
    }
}

/// Returns the entries of some visitors in some local days, and their sources. It adds both to `memory`.
pub(super) fn read_entries(
    source: &ScanSource<'_>,
    days: &Range<i64>,
    is_kept: impl Fn(u64) -> bool + Sync,
    memory: &Reservation,
) -> Result<(Vec<VisitorEntry>, TextTable), ScanError> {
    let mut sources = TextTable::default();
    let folded = sources.push("");
    let all = Mutex::new((Vec::new(), sources));
    source.for_each_visitor_list(days, |mut list| {
        list.entries.retain(|it| is_kept(it.owner));
        memory.grow(size_of_val(list.entries.as_slice()))?;
        let (lists, sources) = &mut *all.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut numbers, bytes_before) = (vec![None; list.sources.len()], memory_bytes(sources));
        for entry in list.entries.iter_mut().filter(|it| it.source() != folded) {
            let index = entry.source() as usize;
            let known = numbers.get_mut(index).zip(list.sources.get(index));
            entry.set_source(known.map_or(folded, |(number, text)| {
                *number.get_or_insert_with(|| sources.intern(text))
            }));
        }
        memory.grow(memory_bytes(sources) - bytes_before)?;
        lists.push(list.entries.into_boxed_slice());
        Ok(())
    })?;
    let (lists, sources) = all.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut entries = Vec::with_capacity(lists.iter().map(|it| it.len()).sum());
    lists
        .into_iter()
        .for_each(|list| entries.extend_from_slice(&list));
    Ok((entries, sources))
}

fn memory_bytes(sources: &TextTable) -> usize {
    sources.bytes() + sources.iter().len() * SOURCE_BYTES
}
