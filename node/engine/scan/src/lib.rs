//! Scans and analyses: queries that are computed from whole visits and their events, across hours.
//!
//! This crate is part of the *query* stage. It computes the reports that need individual events: filters, combined dimensions, exact counts,
//! funnels, journeys and cohorts.
//!
//! A [`ScanSource`] supplies the [blocks](ringtail_analytics::block) of a site, from memory and from stored hours. Both a
//! [`Scan`] and an [`Analyzer`] read them in windows of limited size, so the length of a period does not decide their
//! memory. A scan aggregates the events that match its [`Filter`] with one set of metric definitions.
//!
//! The crate deliberately knows no stored format, and has no clock, I/O or threads of its own. The replicated state in
//! `ringtail-analytics` does not depend on it, so a change here cannot make replicas diverge.

mod analysis;
mod cache;
mod distinct;
mod evaluator;
mod event_set;
mod excerpts;
mod field;
mod field_values;
mod filter;
mod fold;
mod folded_values;
mod goals;
mod groups;
mod history;
mod measures;
mod order_groups;
mod people;
mod query;
mod refs;
mod revenue_converter;
mod rows;
mod sales;
mod selection;
mod site_visits;
mod source;
mod stored_blocks;
mod user_links;
mod value_cache;
mod visit_index;
mod walk;
mod whole_visits;
mod windows;

pub use analysis::{
    AnalysisSource, Analyzer, AttributionCounts, AttributionQuery, CONVERSION_PARTS, Cause,
    ChangeExplanation, ChangeHistory, ChangeQuery, CohortCell, CohortCounts, CohortQuery,
    CohortTable, Contribution, Credit, DescribedEvent, DescribedVisit, ExperimentCounts,
    ExperimentQuery, FUNNEL_STEPS_MAX, FunnelCell, FunnelCounts, FunnelQuery, Grouping,
    JourneyCounts, JourneyQuery, MetricPeriod, MetricShape, NodeCounts, PeriodFigures,
    RevenueTotals, StepCounts, SuggestedStep, TouchModel, VariantCounts, VisitKey, VisitList,
    VisitListQuery, VisitMetric, VisitSelection, VisitStep,
};
pub use cache::ScanCache;
pub use field::{Field, HistoryField};
pub use filter::{Filter, Matcher};
pub use measures::VitalSamples;
pub use order_groups::OrderGroups;
pub use people::People;
pub use query::{Measure, ScanError, ScanQuery, ScanResult, ScanRow};
pub use revenue_converter::RevenueConverter;
pub use sales::SaleItems;
pub use source::{RunOnThreads, ScanLimits, ScanSource};
pub use user_links::{Identity, LinkSource, LookupCount, SiteLinks, UserLinks};
pub use walk::{PassGroup, PassMember, Scan};
