//! The site, periods and filters that all analyses share, and the metadata of their responses.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use ringtail_analytics::TotalsCatalog;
use ringtail_api_model::{
    AnalysisInterval, AnalysisMetadata, AnalysisOptions, AnalysisRequest, AnalysisResponse,
    AnalysisResult, DateRangeSpec, Metric, MoneyCell, StatsFilter, StatsRequest, StatsResponse,
};
use ringtail_proto::UnixMillis;
use ringtail_scan::{Filter, Grouping, RevenueTotals};

use super::request::parse_condition;
use crate::{
    ConsistencyToken, GoalInfo, QueryError, ReplicaView, ReportEngine, SiteInfo,
    buckets::{Bucket, buckets},
    comparison::CompareOption,
    count::value_label,
    dimension::{Interval, QueryDimension},
    error::invalid,
    expired::expired_before,
    filter::FilterParser,
    period::TimeRange,
    plan::QueryPlan,
    reports::FOLDED_NOTE,
};

/// One request for an analysis.
pub(super) struct AnalysisContext<'a> {
    pub(super) engine: &'a ReportEngine,
    pub(super) site: &'a SiteInfo,
    pub(super) replica: ReplicaView<'a>,
    pub(super) is_cancelled: &'a (dyn Fn() -> bool + Sync),
    /// The report with the same periods, filters and metric as the analysis, and its plan.
    pub(super) report: StatsRequest,
    pub(super) plan: QueryPlan,
    pub(super) goals: Vec<GoalInfo>,
    pub(super) unlisted_events: AtomicU64,
    pub(super) lacks_values: AtomicBool,
}

impl<'a> AnalysisContext<'a> {
    pub(super) fn new(
        engine: &'a ReportEngine,
        request: &AnalysisRequest,
        site: &'a SiteInfo,
        replica: ReplicaView<'a>,
        now: UnixMillis,
        is_cancelled: &'a (dyn Fn() -> bool + Sync),
    ) -> Result<Self, QueryError> {
        let report = equivalent_report(request);
        let plan = QueryPlan::new(
            &report,
            site,
            replica.source,
            TotalsCatalog::default(),
            now,
            CompareOption::ANALYSIS,
        )?;
        if plan.metrics.len() != 1 {
            return invalid("metric must name a single metric");
        }
        Ok(Self {
            engine,
            site,
            replica,
            is_cancelled,
            report,
            plan,
            goals: GoalInfo::all(replica.source),
            unlisted_events: AtomicU64::new(0),
            lacks_values: AtomicBool::new(false),
        })
    }

    /// Computes a result for the period and for the comparison period, and returns the response.
    pub(super) fn for_both_periods<T: AnalysisResult>(
        &self,
        compute: impl Fn(&TimeRange) -> Result<T, QueryError>,
    ) -> Result<AnalysisResponse, QueryError> {
        let result = compute(&self.plan.main.range)?;
        let comparison = self
            .plan
            .comparison
            .as_ref()
            .map(|span| compute(&span.range))
            .transpose()?;
        Ok(self.respond(result, comparison))
    }

    pub(super) fn respond<T: AnalysisResult>(
        &self,
        result: T,
        comparison: Option<T>,
    ) -> AnalysisResponse {
        let (
            plan,
            ReplicaView {
                source, position, ..
            },
        ) = (&self.plan, self.replica);
        let session = ConsistencyToken::for_response(self.site, source, position.index, plan.now);
        let meta = AnalysisMetadata {
            as_of: plan.calendar.rfc3339(position.leader_time),
            is_fresh: position.is_fresh,
            generation: self.site.generation.0,
            session: session.to_string(),
            pending_late: source.pending_late() as u64,
            unlisted_events: self.unlisted_events.load(Relaxed),
            date_range: plan.bounds(&plan.main),
            comparison_date_range: plan.comparison.as_ref().map(|span| plan.bounds(span)),
            timezone: plan.calendar.name().to_owned(),
            notes: Vec::from_iter(
                self.lacks_values
                    .load(Relaxed)
                    .then(|| FOLDED_NOTE.to_owned()),
            ),
            expired_before: expired_before(source).map(|at| plan.calendar.rfc3339(at)),
        };
        result.into_response(comparison, meta)
    }

    /// Runs a report on the same state of the site.
    pub(super) fn query(&self, request: &StatsRequest) -> Result<StatsResponse, QueryError> {
        let response = self.engine.query(
            request,
            self.site,
            self.replica,
            self.plan.now,
            self.is_cancelled,
        )?;
        self.lacks_values.fetch_or(
            response.meta.notes.iter().any(|note| note == FOLDED_NOTE),
            Relaxed,
        );
        Ok(response)
    }

    /// Parses an option that is a filter or a list of filters.
    pub(super) fn condition(&self, name: &str, value: &StatsFilter) -> Result<Filter, QueryError> {
        parse_condition(&mut FilterParser::new(&self.goals, &|_| None), name, value)
    }

    /// Parses the option `conversion`, which defaults to purchases.
    pub(super) fn conversion(&self, value: Option<&StatsFilter>) -> Result<Filter, QueryError> {
        value.map_or_else(
            || Ok(Filter::purchases()),
            |value| self.condition("conversion", value),
        )
    }

    /// Parses a dimension. Its values get the same labels as in reports.
    pub(super) fn grouping(&self, name: &str) -> Result<Grouping<'_>, QueryError> {
        let Some(dimension) = QueryDimension::parse(name, &|_| None)?.into_attribute() else {
            return invalid(format!(
                "dimension {name:?} must be a dimension of visits or events"
            ));
        };
        let goals = &self.goals;
        Ok(Grouping {
            field: dimension.field.clone(),
            label: Box::new(move |value| value_label(&dimension, value, goals).to_owned()),
        })
    }

    pub(super) fn buckets(
        &self,
        range: &TimeRange,
        interval: AnalysisInterval,
    ) -> Result<Vec<Bucket>, QueryError> {
        buckets(
            range,
            interval.into(),
            &self.plan.calendar,
            self.replica.source.zone(),
        )
    }

    /// Divides and formats revenue. The reporting currency comes first.
    pub(super) fn money(&self, revenue: &RevenueTotals, divisor: u64) -> Vec<MoneyCell> {
        let reporting = self.site.currency.as_ref().map(|currency| currency.code);
        let mut amounts = Vec::from_iter(&revenue.0);
        amounts.sort_by_key(|(currency, _)| Some(**currency) != reporting);
        amounts
            .into_iter()
            .map(|(currency, micros)| MoneyCell::new(*currency, *micros, divisor))
            .collect()
    }
}

fn equivalent_report(AnalysisRequest { scope, options }: &AnalysisRequest) -> StatsRequest {
    let compare = scope.compare.clone();
    let (metric, compare) = match options {
        AnalysisOptions::Changes(options) if !options.baseline.is_empty() => {
            (&options.metric, None)
        }
        AnalysisOptions::Changes(options) => (
            &options.metric,
            compare.or(Some(DateRangeSpec::named("previous_period"))),
        ),
        AnalysisOptions::Visits(options) => (&options.metric, compare),
        _ => (&None, compare),
    };
    // A percentage needs a dimension, and its visits are those of its visitors.
    let metric = metric
        .as_deref()
        .filter(|metric| *metric != Metric::Percentage.name())
        .unwrap_or(Metric::Visitors.name());
    let mut report = StatsRequest::new(&scope.site_id, &[], scope.date_range.clone());
    report.metrics.push(metric.to_owned());
    report.date.clone_from(&scope.date);
    report.include.compare = compare;
    report.filtered(&scope.filters).without_imports()
}

impl From<AnalysisInterval> for Interval {
    fn from(interval: AnalysisInterval) -> Self {
        match interval {
            AnalysisInterval::Hour => Self::Hour,
            AnalysisInterval::Day => Self::Day,
            AnalysisInterval::Week => Self::Week,
            AnalysisInterval::Month => Self::Month,
        }
    }
}
