//! Rows with uncommitted changes.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{RowReadError, RowReader, RowWrite, SiteRow};

/// A reader that shows stored rows with changes applied.
pub(crate) struct RowChanges<'a> {
    rows: &'a dyn RowReader,
    changes: BTreeMap<SiteRow, Option<Bytes>>,
}

impl<'a> RowChanges<'a> {
    pub(crate) fn new(rows: &'a dyn RowReader, changes: BTreeMap<SiteRow, Option<Bytes>>) -> Self {
        Self { rows, changes }
    }

    /// Replaces a row, or removes it if `value` is `None`.
    pub(crate) fn set(&mut self, row: SiteRow, value: Option<Bytes>) {
        self.changes.insert(row, value);
    }

    pub(crate) fn extend(&mut self, writes: Vec<RowWrite>) {
        for write in writes {
            self.set(write.row, write.value);
        }
    }

    pub(crate) fn into_map(self) -> BTreeMap<SiteRow, Option<Bytes>> {
        self.changes
    }
}

impl RowReader for RowChanges<'_> {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        match self.changes.get(&row) {
            Some(changed) => Ok(changed.clone()),
            None => self.rows.get(row),
        }
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        let changed = self
            .changes
            .range(from..)
            .take_while(|(row, _)| **row <= to);
        let changed = changed.filter_map(|(row, value)| Some((*row, value.clone()?)));
        let mut changed = changed.peekable();
        let mut flow = ControlFlow::Continue(());
        self.rows.range(from, to, &mut |row, value| {
            while let Some((earlier, value)) = changed.next_if(|(changed, _)| *changed <= row) {
                flow = visit(earlier, value);
                flow?;
            }
            if !self.changes.contains_key(&row) {
                flow = visit(row, value);
            }
            flow
        })?;
        if flow.is_continue() {
            let _stopped = changed.try_for_each(|(row, value)| visit(row, value));
        }
        Ok(())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn range_merges_changes_in_order_and_stops_on_request() {
        let row = |number, text: &'static str| (SiteRow::Hot(number), Bytes::from(text));
        let stored = BTreeMap::from([row(1, "a"), row(3, "b"), row(5, "c")]);
        let mut changes = RowChanges::new(&stored, BTreeMap::new());
        for (row, value) in [
            row(0, "v"),
            row(2, "w"),
            row(3, "x"),
            row(6, "y"),
            row(9, "z"),
        ] {
            changes.set(row, Some(value));
        }
        changes.set(SiteRow::Hot(5), None);
        for (count_max, expected) in [(9, "awxy"), (3, "awx"), (2, "aw"), (1, "a")] {
            let mut found = Vec::new();
            let mut visit = |_, value: Bytes| {
                found.extend(value);
                if found.len() < count_max {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                }
            };
            let (from, to) = (SiteRow::Hot(1), SiteRow::Hot(8));
            changes.range(from, to, &mut visit).unwrap();
            assert_eq!(found, expected.as_bytes());
        }
    }
}
