//! The summaries that retention stores before it deletes visits. They are computed within the limits of an analysis.

use ringtail_analytics::Summary;
use ringtail_api_model::{AnalysisOptions, AnalysisRequest, AnalysisScope, DateRangeSpec};
use ringtail_proto::UnixMillis;

use super::{
    context::AnalysisContext,
    runner::{Lookback, Needs},
};
use crate::{QueryError, ReplicaView, ReportEngine, SiteInfo};

impl ReportEngine {
    /// Returns the summaries with which reports about the days from `before` on stay the same once the earlier days expire.
    /// The site must be closed to events before that time. New summaries can lack their user ids. The flag is false if the
    /// new summaries of orders exceeded a limit and are missing.
    ///
    /// # Errors
    ///
    /// Fails if the work exceeds a limit or is cancelled, or if rows cannot be read.
    pub fn summarize(
        &self,
        site: &SiteInfo,
        replica: ReplicaView<'_>,
        before: UnixMillis,
        is_cancelled: &(dyn Fn() -> bool + Sync),
    ) -> Result<(Vec<Summary>, bool), QueryError> {
        // The context requires a request, of which only the period is used.
        let request = AnalysisRequest {
            scope: AnalysisScope::new(&site.domain, DateRangeSpec::named("day"), Vec::new()),
            options: AnalysisOptions::Retention(Box::default()),
        };
        let now = replica.position.leader_time;
        let context = AnalysisContext::new(self, &request, site, replica, now, is_cancelled)?;
        let needs = Needs {
            lookback: Lookback::WholeHistory,
            ..Needs::period(&context.plan.main.range)
        };
        context.run_with_counter(&needs, |analyzer, counter| {
            let links = context.user_links(counter)?;
            let of_visits = analyzer.summarize_visits(&links, before.0);
            let mut summaries = of_visits.map_err(|error| counter.scan_error(error))?;
            match counter.summarize_orders(links, before, &mut summaries) {
                Err(QueryError::TooManyEvents | QueryError::TooManyRows(_))
                    if counter.is_last_lane =>
                {
                    Ok((summaries, false))
                }
                outcome => outcome.map(|()| (summaries, true)),
            }
        })
    }
}
