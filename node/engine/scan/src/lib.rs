//! Scans and analyses: queries that are computed from whole visits and their events, across hours.
//!
//! This crate is part of the *query* stage. It computes the reports that need individual events: filters, combined dimensions, exact counts,
//! funnels, journeys and cohorts.
//!
//! [`SiteVisits`] loads the [blocks](ringtail_analytics::block) of a time range, from memory and from stored hours. A
//! [`Scan`] walks them visitor by visitor, so distinct visitors are counted along the way, and aggregates the events
//! that match the [`Filter`] with one set of metric definitions. An [`Analyzer`] reads longer periods in windows.
//!
//! The crate deliberately knows no stored format, and has no clock, I/O or threads of its own. The replicated state in
//! `ringtail-analytics` does not depend on it, so a change here cannot make replicas diverge.

mod analysis;
mod evaluator;
mod event_set;
mod field;
mod field_values;
mod filter;
mod fold;
mod goals;
mod groups;
mod measures;
mod people;
mod query;
mod refs;
mod returning;
mod revenue_converter;
mod rows;
mod site_visits;
mod stored_hours;
mod user_links;
mod value_cache;
mod walk;
mod whole_visits;

pub use analysis::{
    AnalysisSource, Analyzer, AttributionCounts, AttributionQuery, CONVERSION_PARTS, Cause,
    ChangeExplanation, ChangeHistory, ChangeQuery, CohortCell, CohortCounts, CohortQuery,
    CohortTable, Contribution, Credit, DescribedEvent, DescribedVisit, ExperimentCounts,
    ExperimentQuery, FUNNEL_STEPS_MAX, FunnelCell, FunnelCounts, FunnelQuery, Grouping,
    JourneyCounts, JourneyQuery, MetricPeriod, MetricShape, NodeCounts, PeriodFigures,
    RevenueTotals, StepCounts, SuggestedStep, TouchModel, VariantCounts, VisitKey, VisitList,
    VisitListQuery, VisitMetric, VisitSelection, VisitStep,
};
pub use field::{Field, HistoryField};
pub use filter::{Filter, Matcher};
pub use measures::{UserCount, VitalSamples};
pub use people::{People, PeopleSource};
pub use query::{Measure, ScanError, ScanLimits, ScanQuery, ScanResult, ScanRow};
pub use revenue_converter::RevenueConverter;
pub use site_visits::{Shard, SiteVisits};
pub use stored_hours::{ReadHours, StoredHoursKey};
pub use user_links::UserLinks;
pub use walk::Scan;
