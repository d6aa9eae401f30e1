//! The days on which a report uses imported totals.

use ringtail_analytics::{
    Cell, DailyTotals, Dimension, TotalsAccuracy, TotalsCatalog, TotalsColumn, TotalsRow,
};
use ringtail_proto::UnixMillis;

use super::{date_of, day_number, tallies};
use crate::{
    cells::CellReader,
    error::QueryError,
    metric::{MetricInputs, VisitorCount},
    plan::{QueryPlan, Span},
};

/// A day that has imported totals and no page views of its own.
pub(super) struct ImportedDay<'a> {
    pub(super) number: u32,
    /// The bucket that contains the whole day, if there is one.
    pub(super) bucket: Option<usize>,
    start: UnixMillis,
    end: UnixMillis,
    /// The totals of the site's own events, such as imported orders.
    own: TotalsRow,
    catalog: &'a TotalsCatalog,
    cells: &'a CellReader<'a>,
}

impl<'a> ImportedDay<'a> {
    /// Returns the days that overlap a span.
    pub(super) fn all_in(
        plan: &'a QueryPlan,
        span: &Span,
        cells: &'a CellReader<'a>,
    ) -> Result<Vec<Self>, QueryError> {
        let (range, catalog, mut days) = (span.range, &plan.imports, Vec::new());
        if range.is_realtime || range.start >= range.end {
            return Ok(days);
        }
        let [first, last] =
            [range.start, UnixMillis(range.end.0 - 1)].map(|at| day_number(plan.calendar.date(at)));
        for number in catalog.days(first, last) {
            let start = plan.calendar.start_of(date_of(number))?;
            let end = plan.calendar.start_of(date_of(number + 1))?;
            let own = cells.total(start, end)?;
            if own.pageviews == 0 {
                let mut buckets = span.buckets.iter();
                let bucket = buckets.position(|bucket| bucket.start <= start && end <= bucket.end);
                days.push(Self {
                    number,
                    bucket,
                    start,
                    end,
                    own: tallies_of(&own),
                    catalog,
                    cells,
                });
            }
        }
        Ok(days)
    }

    /// Returns what the imports add to the site's own numbers, or `None` if they lack the dimension.
    pub(super) fn totals(&self, dimension: Dimension) -> Result<Option<DailyTotals>, QueryError> {
        let Some(mut totals) = self.stored(dimension)? else {
            return Ok(None);
        };
        match dimension {
            Dimension::Page => self.add_bounces(&mut totals)?,
            Dimension::EventName => self.add_pageviews(&mut totals)?,
            _ => {}
        }
        if !self.own.is_zero() {
            self.subtract_own(dimension, &mut totals)?;
        }
        Ok(Some(totals))
    }

    fn stored(&self, dimension: Dimension) -> Result<Option<DailyTotals>, QueryError> {
        Ok(self
            .catalog
            .totals(self.number, dimension, self.cells.rows)?)
    }

    /// Adds the bounces of each page, which are those of the visits that entered on it.
    fn add_bounces(&self, pages: &mut DailyTotals) -> Result<(), QueryError> {
        if !pages.columns.is_empty()
            && let Some(mut entries) = self.stored(Dimension::EntryPage)?
        {
            entries
                .columns
                .retain(|column, _| *column == TotalsColumn::Bounces);
            entries.rows.retain(|page, _| pages.rows.contains_key(page));
            pages.merge(entries);
        }
        Ok(())
    }

    /// Adds the event `pageview` if the export lists only custom events, and counts its events as page views.
    fn add_pageviews(&self, events: &mut DailyTotals) -> Result<(), QueryError> {
        use TotalsColumn::{Events, Pageviews, Visitors};
        if events.columns.is_empty() {
            events
                .columns
                .extend([Visitors, Events].map(|column| (column, TotalsAccuracy::Stated)));
        }
        let row = events.rows.entry(Some("pageview".to_owned())).or_default();
        if row.is_zero() {
            let site = self.stored(Dimension::Total)?.unwrap_or_default().total();
            (row[Visitors], row[Events]) = (site[Visitors], site[Pageviews]);
        }
        if let Some(accuracy) = events.columns.get(&Events).copied() {
            row[Pageviews] = row[Events];
            events.columns.insert(Pageviews, accuracy);
        }
        Ok(())
    }

    /// Subtracts the site's own events, because the other product has counted the same visits.
    fn subtract_own(
        &self,
        dimension: Dimension,
        totals: &mut DailyTotals,
    ) -> Result<(), QueryError> {
        let mut subtract = |value: &str, own: &TotalsRow| {
            if let Some(row) = totals.rows.get_mut(&Some(value.to_owned())) {
                row.subtract(own);
            }
        };
        if dimension == Dimension::Total {
            subtract("", &self.own);
            return Ok(());
        }
        for (value, cell) in self.cells.table(self.start, self.end, dimension)?.cells() {
            subtract(value, &tallies_of(cell));
        }
        Ok(())
    }
}

fn tallies_of(cell: &Cell) -> TotalsRow {
    tallies(MetricInputs::new(
        cell,
        VisitorCount::from_cell(cell, None, true),
    ))
}
