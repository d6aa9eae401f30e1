//! Analyses such as funnels and cohorts. This module validates their requests, runs them in `ringtail-scan` within
//! the limits of a scan lane, and labels their results.

mod attribution;
mod cells;
mod change_history;
mod changes;
mod context;
mod experiment;
mod expiry;
mod filter_label;
mod funnel;
mod journeys;
mod page_cause;
mod request;
mod retention;
mod runner;
mod sales_causes;
mod segments;
mod summary;
mod visit_metric;
mod visits;

use ringtail_api_model::{AnalysisOptions, AnalysisRequest, AnalysisResponse};
use ringtail_proto::UnixMillis;

use self::context::AnalysisContext;
pub use self::request::{check_funnel, parse_analysis, resolve_analysis_segments};
use crate::{QueryError, ReplicaView, ReportEngine, SiteInfo};

impl ReportEngine {
    /// Runs an analysis whose segments are resolved. The other arguments are those of [`Self::query`].
    ///
    /// # Errors
    ///
    /// Fails if the request is invalid, exceeds a limit or is cancelled, or if rows cannot be read.
    pub fn analyze(
        &self,
        request: &AnalysisRequest,
        site: &SiteInfo,
        replica: ReplicaView<'_>,
        now: UnixMillis,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<AnalysisResponse, QueryError> {
        let context = AnalysisContext::new(self, request, site, replica, now, is_cancelled)?;
        match &request.options {
            AnalysisOptions::Funnel(options) => {
                context.for_both_periods(|range| context.funnel(options, range))
            }
            AnalysisOptions::FunnelSuggestion(options) => {
                context.for_both_periods(|range| context.suggest_funnel(options, range))
            }
            AnalysisOptions::Journeys(options) => {
                context.for_both_periods(|range| context.journeys(options, range))
            }
            AnalysisOptions::Retention(options) => {
                context.for_both_periods(|range| context.cohorts(options, range))
            }
            AnalysisOptions::Attribution(options) => {
                context.for_both_periods(|range| context.attribution(options, range))
            }
            AnalysisOptions::Experiment(options) => {
                context.for_both_periods(|range| context.experiment(options, range))
            }
            AnalysisOptions::Visits(options) => {
                context.for_both_periods(|range| context.visits(options, range))
            }
            AnalysisOptions::Changes(options) => {
                Ok(context.respond(context.changes(options)?, None))
            }
            AnalysisOptions::Segments(options) => {
                let (result, comparison) = context.segments(options)?;
                Ok(context.respond(result, comparison))
            }
        }
    }
}
