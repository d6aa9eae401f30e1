//! Analyses that follow visits and people through their events. They are defined in `ops/docs/analyses.md`.
//!
//! An analysis has two stages, and both run in parallel. It first reads the period in windows of up to about a million
//! events, and keeps a small record of each relevant visit. It then groups these records by person and folds them. Only
//! the records stay in memory, so the period can be larger than that of a scan.

mod analyzer;
mod attribution;
mod bins;
mod by_person;
mod changes;
mod conversions;
mod experiment;
mod funnel;
mod journeys;
mod labels;
mod matcher;
mod metric;
mod retention;
mod suggestion;
mod summaries;
mod visit;
mod visit_list;
mod window;

pub use analyzer::{AnalysisSource, Analyzer};
pub use attribution::{AttributionCounts, AttributionQuery, CONVERSION_PARTS, Credit, TouchModel};
pub use changes::{Cause, ChangeExplanation, ChangeHistory, ChangeQuery, PeriodFigures};
pub use conversions::RevenueTotals;
pub use experiment::{ExperimentCounts, ExperimentQuery, VariantCounts};
pub use funnel::{FUNNEL_STEPS_MAX, FunnelCell, FunnelCounts, FunnelQuery, StepCounts};
pub use journeys::{JourneyCounts, JourneyQuery, NodeCounts};
pub use labels::{Grouping, VisitStep};
pub use metric::{Contribution, MetricPeriod, MetricShape, VisitMetric};
pub use retention::{CohortCell, CohortCounts, CohortQuery, CohortTable};
pub use suggestion::SuggestedStep;
pub use visit::VisitKey;
pub use visit_list::{DescribedEvent, DescribedVisit, VisitList, VisitListQuery, VisitSelection};
