//! Explanations of the difference between two periods.

use ringtail_analytics::TotalsCatalog;
use ringtail_api_model::{
    Aggregation, BeforeAndAfter, ChangeCause, ChangeFigures, ChangeKind, ChangesOptions,
    ChangesResult, Metric, StatsFilter, StatsRequest,
};
use ringtail_proto::{CurrencyCode, UnixMillis};
use ringtail_scan::{Cause, ChangeExplanation, ChangeHistory, ChangeQuery, Filter, PeriodFigures};

use super::{
    change_history::EarlierComparisons,
    context::AnalysisContext,
    request::bounded,
    runner::Needs,
    sales_causes::SalesChange,
    summary::{omitted_currencies, segment_name, summary},
    visit_metric::{by_visit, is_revenue_sum},
};
use crate::{
    QueryError, comparison::CompareOption, count_visits::is_conversion_field, dimension_name,
    error::invalid, period::TimeRange, plan::QueryPlan,
};

const BASELINE_PERIODS_MAX: usize = 8;

impl AnalysisContext<'_> {
    pub(super) fn changes(&self, options: &ChangesOptions) -> Result<ChangesResult, QueryError> {
        let baseline = self.baseline_reports(options)?;
        let before = self.earlier_periods(&baseline)?;
        let mut history = self.earlier_comparisons(&before)?;
        let found = match self.explain_change(options, &before, &history) {
            // The earlier periods can be too large, or stored only as totals.
            Err(QueryError::TooManyEvents | QueryError::Invalid(_))
                if !history.pairs.is_empty() =>
            {
                history = EarlierComparisons::default();
                self.explain_change(options, &before, &history)
            }
            found => found,
        }?;
        let mut total = self.figures(found.total);
        let mut causes: Vec<_> = found
            .causes
            .iter()
            .map(|cause| self.describe_cause(cause))
            .collect::<Result<_, _>>()?;
        let change = SalesChange {
            before: &before,
            history: &history,
            total: &total,
            currency: found.currency,
        };
        causes.extend(
            self.product_cause(&change)?
                .into_iter()
                .chain(self.large_order_cause(&change)?),
        );
        causes.sort_by(|one, other| other.effect.abs().total_cmp(&one.effect.abs()));
        let mut volume_effect = found.volume_effect;
        if self.metric().aggregation() == Aggregation::Percentile {
            // The search used means. Its shares carry over to the percentiles.
            let of_means = difference(&total);
            total.value = self.reported_values(&baseline, &[])?;
            let scale = Some(difference(&total) / of_means)
                .filter(|scale| scale.is_finite() && *scale > 0.0)
                .unwrap_or(0.0);
            causes.retain(|_| scale > 0.0);
            volume_effect *= scale;
            for cause in &mut causes {
                cause.effect *= scale;
                cause.figures.value = self.reported_values(&baseline, &cause.filters)?;
            }
        }
        let difference = difference(&total);
        for cause in &mut causes {
            cause.share = (difference != 0.0).then(|| rounded(cause.effect / difference));
            cause.effect = rounded(cause.effect);
        }
        let result = ChangesResult {
            summary: String::new(),
            metric: self.metric().name().to_owned(),
            currency: found.currency.map(|currency| currency.to_string()),
            total,
            visits_since: self.visits_since(),
            is_significant: found.is_significant,
            volume_effect: rounded(volume_effect),
            rate_effect: rounded(difference - volume_effect),
            causes,
        };
        Ok(ChangesResult {
            summary: summary(&result, self.metric(), found.currency)
                + &omitted_currencies(&found.other_currencies),
            ..result
        })
    }

    /// Returns the date of the first stored visit if it is after the first day of the comparison period.
    fn visits_since(&self) -> Option<String> {
        let first = self
            .plan
            .calendar
            .date(UnixMillis(self.replica.source.first_hour()?.0));
        (self
            .plan
            .calendar
            .date(self.plan.comparison.as_ref()?.range.start)
            < first)
            .then(|| first.to_string())
    }

    /// Returns the report for each period of the option `baseline`.
    fn baseline_reports(&self, options: &ChangesOptions) -> Result<Vec<StatsRequest>, QueryError> {
        bounded(
            "the number of periods in baseline",
            options.baseline.len(),
            0..=BASELINE_PERIODS_MAX,
        )?;
        Ok(options
            .baseline
            .iter()
            .map(|period| StatsRequest {
                date_range: period.clone(),
                ..self.report.clone()
            })
            .collect())
    }

    /// Returns the periods whose mean is the earlier value.
    fn earlier_periods(&self, baseline: &[StatsRequest]) -> Result<Vec<TimeRange>, QueryError> {
        let plan = &self.plan;
        let mut before = Vec::from_iter(plan.comparison.as_ref().map(|span| span.range));
        for report in baseline {
            before.push(
                QueryPlan::new(
                    report,
                    self.site,
                    self.replica.source,
                    TotalsCatalog::default(),
                    plan.now,
                    CompareOption::ANALYSIS,
                )?
                .main
                .range,
            );
        }
        Ok(before)
    }

    fn explain_change(
        &self,
        options: &ChangesOptions,
        before: &[TimeRange],
        history: &EarlierComparisons,
    ) -> Result<ChangeExplanation, QueryError> {
        let (plan, metric) = (&self.plan, self.metric());
        let currency = match &options.currency {
            None => None,
            Some(code) => match CurrencyCode::parse(code.as_bytes()) {
                None => return invalid("currency must be an ISO 4217 code such as USD"),
                currency => currency.filter(|_| metric.is_money()),
            },
        };
        let after = plan.main.range;
        let elapsed_ms =
            |range: &TimeRange| (range.end.min(plan.now).0 - range.start.0).max(1) as f64;
        let length_ratio =
            elapsed_ms(&after) * before.len() as f64 / before.iter().map(elapsed_ms).sum::<f64>();
        let selects_conversions =
            plan.filters.tests_field(&is_conversion_field) || plan.filters.has_done_goal();
        let mut needs = Needs {
            links_users: matches!(metric, Metric::Users | Metric::Buyers),
            ..Needs::period(&after)
        };
        needs.periods.extend(before.iter().chain(&history.periods));
        let mut found = self.run_with_counter(&needs, |analyzer, counter| {
            let query = ChangeQuery {
                metric: by_visit(metric),
                currency,
                population: selects_conversions.then(|| {
                    Filter::All(
                        plan.filters
                            .without_conversions(&is_conversion_field, false),
                    )
                }),
                before: before
                    .iter()
                    .map(|range| self.metric_period(range, counter))
                    .collect::<Result<_, _>>()?,
                after: self.metric_period(&after, counter)?,
                length_ratio,
                history: ChangeHistory {
                    periods: history
                        .periods
                        .iter()
                        .map(|range| self.metric_period(range, counter))
                        .collect::<Result<_, _>>()?,
                    pairs: history.pairs.clone(),
                },
            };
            analyzer
                .explain_change(&query)
                .map_err(|error| counter.scan_error(error))
        })?;
        if found.is_significant
            && found.causes.is_empty()
            && matches!(metric, Metric::Pageviews | Metric::Events)
        {
            found.causes.extend(self.page_cause(before, found.total)?);
        }
        Ok(found)
    }

    fn describe_cause(&self, cause: &Cause) -> Result<ChangeCause, QueryError> {
        let (mut dimensions, mut values, mut filters) = (Vec::new(), Vec::new(), Vec::new());
        for (dimension, value) in &cause.values {
            let name = dimension_name(*dimension).unwrap_or_default();
            let value = (self.grouping(name)?.label)(Some(value));
            filters.push(StatsFilter::is(name, [&value]));
            dimensions.push(name.to_owned());
            values.push(value);
        }
        Ok(ChangeCause {
            label: segment_name(&cause.values),
            dimensions,
            values,
            filters,
            kind: if cause.is_volume {
                ChangeKind::Volume
            } else {
                ChangeKind::Rate
            },
            figures: self.figures(cause.figures),
            effect: cause.effect,
            share: None,
        })
    }

    fn figures(&self, [before, after]: [PeriodFigures; 2]) -> ChangeFigures {
        let pair = |number: fn(PeriodFigures) -> Option<f64>| BeforeAndAfter {
            before: number(before).map(rounded),
            after: number(after).map(rounded),
        };
        ChangeFigures {
            value: pair(|it| it.value),
            visitors: pair(|it| Some(it.visitors)),
            purchases: is_revenue_sum(self.metric()).then(|| pair(|it| Some(it.purchases))),
        }
    }

    /// Returns the metric under further filters, as ordinary reports show it.
    fn reported_values(
        &self,
        baseline: &[StatsRequest],
        filters: &[StatsFilter],
    ) -> Result<BeforeAndAfter, QueryError> {
        let total = |report: &StatsRequest| {
            let request = report.clone().filtered(filters);
            self.query(&request)
                .map(|mut response| response.results.pop())
        };
        let row = total(&self.report)?;
        let mut before = Vec::from_iter(
            row.as_ref()
                .and_then(|row| row.comparison.as_ref()?.metrics.first()?.as_ref()?.number()),
        );
        for report in baseline {
            before.extend(total(report)?.and_then(|row| row.number(0)));
        }
        Ok(BeforeAndAfter {
            before: (!before.is_empty()).then(|| before.iter().sum::<f64>() / before.len() as f64),
            after: row.and_then(|row| row.number(0)),
        })
    }
}

fn difference(figures: &ChangeFigures) -> f64 {
    figures
        .value
        .after
        .zip(figures.value.before)
        .map_or(0.0, |(after, before)| after - before)
}

/// Rounds to four decimals, without a negative zero.
fn rounded(number: f64) -> f64 {
    (number * 1e4).round() / 1e4 + 0.0
}
