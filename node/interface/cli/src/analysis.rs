//! The options and the request that the commands for analyses share.

pub(super) mod commands;
pub(super) mod funnel;
mod render;

use clap::{Args, builder::TypedValueParser};
use reqwest::{Method, header::ACCEPT};
use ringtail_api_model::{
    AnalysisInterval, AnalysisOptions, AnalysisRequest, AnalysisResponse, AnalysisScope,
    DateRangeSpec, StatsFilter,
};
use serde::de::IgnoredAny;

use crate::{
    choice::choice,
    client::{Client, unreadable_response},
    exit::ExitError,
    filter::{Filters, segment_filter},
    output::Output,
    query::{resolve_segment_names, warn_if_stale},
};

#[derive(Args)]
struct ScopeArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The time range: `day`, `7d`, `month`, `all`, …, or two dates separated by a comma. The default is `30d`, and
    /// `all` for `ringtail visits`.
    #[arg(long, value_name = "RANGE")]
    range: Option<String>,
    #[command(flatten)]
    filters: Filters,
    /// Filter by a segment of the site, given by name or id. Can be repeated.
    #[arg(long = "segment", value_name = "NAME|ID")]
    segments: Vec<String>,
    /// The range to compare with: `previous_period`, `year_over_year`, or two dates separated by a comma.
    #[arg(long, value_name = "RANGE")]
    compare: Option<String>,
    /// Print the result as CSV.
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

impl ScopeArguments {
    /// Runs the analysis and prints its result.
    async fn run(
        self,
        options: AnalysisOptions,
        client: &Client,
        output: Output,
    ) -> Result<(), ExitError> {
        let request = self.request(options, client).await?;
        let (kind, path) = (request.kind(), path_of(&request));
        if self.csv {
            let request = client.request(Method::POST, &path).json(&request);
            return client.print(request.header(ACCEPT, "text/csv")).await;
        }
        let reply = client.post::<IgnoredAny>(&path, &request).await?;
        let response =
            AnalysisResponse::deserialize_as(kind, &reply.json).map_err(unreadable_response)?;
        warn_if_stale(response.meta().is_fresh, &response.meta().as_of);
        output.show(&reply, |_| match &response {
            AnalysisResponse::Visits(visits) => render::visits(visits),
            _ => render::tables(&response.tables()),
        })
    }

    async fn request(
        &self,
        mut options: AnalysisOptions,
        client: &Client,
    ) -> Result<AnalysisRequest, ExitError> {
        let mut filters = self.filters.filters.clone();
        filters.extend(self.segments.iter().map(|segment| segment_filter(segment)));
        resolve_segment_names(&mut filters, &self.site, client).await?;
        resolve_segment_names(filters_of(&mut options), &self.site, client).await?;
        // `30d` excludes today, so it would miss the latest visits and orders.
        let default_range = match options {
            AnalysisOptions::Visits(_) => "all",
            _ => "30d",
        };
        let scope = AnalysisScope {
            site_id: self.site.clone(),
            date_range: DateRangeSpec::parse(self.range.as_deref().unwrap_or(default_range)),
            date: None,
            filters,
            compare: self.compare.as_deref().map(DateRangeSpec::parse),
            session: None,
            generation: None,
        };
        Ok(AnalysisRequest { scope, options })
    }
}

fn path_of(request: &AnalysisRequest) -> String {
    format!("/api/v2/{}", request.kind().name())
}

/// Returns the options that may refer to segments by name.
fn filters_of(options: &mut AnalysisOptions) -> &mut [StatsFilter] {
    match options {
        AnalysisOptions::Funnel(options) => &mut options.steps,
        AnalysisOptions::Segments(options) => &mut options.segments,
        AnalysisOptions::Journeys(options) => options.point.as_mut_slice(),
        AnalysisOptions::FunnelSuggestion(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Attribution(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Experiment(options) => options.conversion.as_mut_slice(),
        AnalysisOptions::Retention(_)
        | AnalysisOptions::Changes(_)
        | AnalysisOptions::Visits(_) => &mut [],
    }
}

fn intervals() -> impl TypedValueParser<Value = AnalysisInterval> {
    choice(&["hour", "day", "week", "month"])
}
