//! The summaries that retention stores before it deletes visits. They are computed within the limits of an analysis.

use ringtail_analytics::Summary;
use ringtail_proto::UnixMillis;
use ringtail_scan::{AnalysisSource, Analyzer, Filter};

use crate::{
    QueryError, ReplicaView, ReportEngine, SiteInfo, engine::LaneRequest,
    order_attributes::renew_order_summaries,
};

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
        let request = LaneRequest {
            site,
            replica,
            filters: &[],
            is_large: true,
            is_cancelled,
        };
        let mut summaries = self.run_in_lanes(&request, |counter| {
            counter.enter_lane(None)?;

            let of_visits = Analyzer::new(AnalysisSource {
                events: 0,
                scan: &counter.scan_source(),
                people: Some(counter.people(&[])?),
                currency: site.currency.as_ref(),
                converter: None,
                filter: Filter::everything(),
            })
            .summarize_visits(before.0);
            of_visits.map_err(|error| counter.scan_error(error))
        })?;
        let unsummarized = renew_order_summaries(replica, before, &mut summaries)?;
        let of_orders = self.run_in_lanes(&request, |counter| {
            counter.enter_lane(None)?;
            counter.summarize_orders(&unsummarized)
        });
        match of_orders {
            Err(QueryError::TooManyEvents | QueryError::TooManyRows(_)) => {
                return Ok((summaries, false));
            }
            of_orders => summaries.extend(of_orders?),
        }
        Ok((summaries, true))
    }
}
