//! Converts the numbers of a row to counts, numerators and denominators.

use ringtail_analytics::{Tally, TotalsAccuracy, TotalsColumn};
use ringtail_table::{Notation, Row, TableError, ValueError, preview};

use crate::columns::{ColumnRole, NumberColumn};

/// Rates and means are read with this many decimals.
const DECIMALS: u32 = 9;
const ONE: u128 = 10_u128.pow(DECIMALS);

/// The computation of one tally from the cells of a row.
pub(crate) struct TallyFormula {
    pub(crate) column: TotalsColumn,
    number: NumberColumn,
    position: usize,
    /// The position of the number of visits that the number refers to.
    visits: Option<usize>,
}

/// Returns the best formula for each tally that a table with these columns provides.
pub(crate) fn formulas(roles: &[ColumnRole]) -> Vec<TallyFormula> {
    use {NumberColumn as N, TotalsColumn as T};
    let find = |number| {
        roles
            .iter()
            .position(|role| *role == ColumnRole::Number(number))
    };
    let per_visit = Some(N::Visits);
    let candidates = [
        (T::Visitors, N::Visitors, None),
        (T::Visitors, N::ActiveUsers, None),
        (T::Visits, N::Visits, None),
        (T::Pageviews, N::Pageviews, None),
        (T::Pageviews, N::ViewsPerVisit, per_visit),
        (T::Events, N::Events, None),
        (T::EngagedVisits, N::EngagedVisits, None),
        (T::EngagedVisits, N::EngagementRate, per_visit),
        (T::Bounces, N::Bounces, per_visit),
        (T::Bounces, N::EngagedVisits, per_visit),
        (T::Bounces, N::BouncePercent, per_visit),
        (T::Bounces, N::BounceRate, per_visit),
        (T::Bounces, N::EngagementRate, per_visit),
        (T::DurationMs, N::TotalDuration, per_visit),
        (T::DurationMs, N::MeanDuration, per_visit),
        (T::VisitPageviews, N::Pageviews, per_visit),
        (T::VisitPageviews, N::ViewsPerVisit, per_visit),
        (T::ScrollDepth, N::ScrollDepth, Some(N::ScrollVisits)),
        (T::TimeOnPageMs, N::TimeOnPage, Some(N::TimeOnPageVisits)),
    ];
    let available = candidates
        .into_iter()
        .filter_map(|(column, number, visits)| {
            let visits = match visits {
                Some(visits) => Some(find(visits)?),
                None => None,
            };
            Some(TallyFormula {
                column,
                number,
                position: find(number)?,
                visits,
            })
        });
    let mut formulas: Vec<TallyFormula> = available.collect();
    formulas.dedup_by_key(|formula| formula.column);
    formulas
}

/// Returns a cell without its percent sign.
pub(crate) fn without_percent(cell: &str) -> &str {
    cell.strip_suffix('%').map_or(cell, str::trim_end)
}

impl TallyFormula {
    pub(crate) const fn accuracy(&self) -> TotalsAccuracy {
        if self.number.is_mean() {
            TotalsAccuracy::Rounded
        } else {
            TotalsAccuracy::Stated
        }
    }

    pub(crate) fn read(
        &self,
        row: &Row,
        header: &Row,
        notation: Notation,
    ) -> Result<Tally, TableError> {
        let count = |position| {
            notation
                .count(row.cell(position))
                .map_err(|error| error.at(row.line, header.cell(position)))
        };
        let visits = self.visits.map(count).transpose()?.unwrap_or(0);
        let scale = match self.column {
            TotalsColumn::DurationMs | TotalsColumn::TimeOnPageMs => 1_000,
            _ => 1,
        };
        let sum = match (self.number.is_mean(), row.cell(self.position)) {
            (false, _) => count(self.position)?.saturating_mul(scale),
            (true, "") => return Ok(Tally::default()),
            (true, _) => {
                let mean = self.read_mean(row, header.cell(self.position), notation)?;
                let sum = (mean * u128::from(visits.saturating_mul(scale)) + ONE / 2) / ONE;
                u64::try_from(sum).unwrap_or(u64::MAX)
            }
        };
        let (sum, samples) = match (self.column, self.number) {
            (TotalsColumn::Bounces, NumberColumn::EngagedVisits | NumberColumn::EngagementRate) => {
                (visits.saturating_sub(sum), visits)
            }
            (TotalsColumn::Bounces, _) => (sum.min(visits), visits),
            (TotalsColumn::Pageviews | TotalsColumn::EngagedVisits, _) => (sum, 0),
            _ => (sum, visits),
        };
        Ok(Tally { sum, samples })
    }

    /// Reads a rate or mean as a multiple of `1 / ONE`.
    fn read_mean(&self, row: &Row, name: &str, notation: Notation) -> Result<u128, TableError> {
        let cell = row.cell(self.position);
        let is_percent = self.number == NumberColumn::BouncePercent || cell.ends_with('%');
        let decimals = if is_percent { DECIMALS - 2 } else { DECIMALS };
        let mean = notation
            .fixed(without_percent(cell), decimals)
            .and_then(|mean| u128::try_from(mean).map_err(|_| ValueError::Number(preview(cell))))
            .map_err(|error| error.at(row.line, name))?;
        if mean > ONE
            && matches!(
                self.column,
                TotalsColumn::Bounces | TotalsColumn::EngagedVisits
            )
        {
            let (name, cell) = (preview(name), preview(cell));
            let cause =
                format!("column `{name}`: `{cell}` is more than 100 %; write a percentage as 45%");
            return Err(TableError::new(row.line, cause));
        }
        Ok(mean)
    }
}
