//! Finds a single page that explains a change in page views or events, such as one that reloads itself or lost its tracker. The
//! search among segments misses it, because it compares whole visits.

use std::collections::BTreeMap;

use ringtail_analytics::Dimension;
use ringtail_api_model::{Metric, StatsDimension};
use ringtail_scan::{Cause, PeriodFigures};

use super::context::AnalysisContext;
use crate::{QueryError, count::REMAINDER_LABEL, period::TimeRange};

/// The page must explain this fraction of the difference, and differ from the other pages by this many standard deviations.
const DIFFERENCE_SHARE_MIN: f64 = 0.5;
const DEVIATIONS_MIN: f64 = 5.0;
const NO_EVENTS: PeriodFigures = PeriodFigures {
    value: Some(0.0),
    visitors: 0.0,
    purchases: 0.0,
};

impl AnalysisContext<'_> {
    /// Returns the page that explains most of the difference between the totals, if there is one.
    pub(super) fn page_cause(
        &self,
        before: &[TimeRange],
        totals: [PeriodFigures; 2],
    ) -> Result<Option<Cause>, QueryError> {
        let (earlier, later) = (self.pages(before)?, self.pages(&[self.plan.main.range])?);
        let value = |figures: PeriodFigures| figures.value.unwrap_or_default();
        let variance = |figures: PeriodFigures| value(figures).powi(2) / figures.visitors.max(1.0);
        let [all_before, all_after] = totals.map(value);
        let causes = earlier
            .keys()
            .chain(later.keys())
            .filter(|page| *page != REMAINDER_LABEL)
            .filter_map(|page| {
                let figures @ [before, after] =
                    [&earlier, &later].map(|pages| pages.get(page).copied().unwrap_or(NO_EVENTS));
                let (rest_before, rest_after) =
                    (all_before - value(before), all_after - value(after));
                let growth = rest_after / rest_before;
                let expected = value(before) * growth;
                let effect = value(after) - expected;
                let noise = variance(after)
                    + variance(before) * growth * growth
                    + expected * expected * (rest_before.recip() + rest_after.recip());
                let stands_out = effect / (all_after - all_before) >= DIFFERENCE_SHARE_MIN
                    && effect.abs() > DEVIATIONS_MIN * noise.sqrt();
                stands_out.then(|| Cause {
                    values: vec![(Dimension::Page, page.as_str().into())],
                    is_volume: false,
                    figures,
                    effect,
                })
            });
        Ok(causes.max_by(|one, other| one.effect.abs().total_cmp(&other.effect.abs())))
    }

    /// Returns the mean figures of each page over some periods.
    fn pages(&self, periods: &[TimeRange]) -> Result<BTreeMap<String, PeriodFigures>, QueryError> {
        let mut pages = BTreeMap::new();
        for period in periods {
            for row in self.rows_by(
                StatsDimension::Page,
                &[self.metric(), Metric::Visitors],
                period,
            )? {
                let mean =
                    |index: usize| row.number(index).unwrap_or_default() / periods.len() as f64;
                let figures = pages.entry(row.label().to_owned()).or_insert(NO_EVENTS);
                figures.value = figures.value.map(|sum| sum + mean(0));
                figures.visitors += mean(1);
            }
        }
        Ok(pages)
    }
}
