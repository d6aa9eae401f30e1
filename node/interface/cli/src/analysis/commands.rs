//! `ringtail journeys`, `retention`, `attribution`, `changes`, `compare`, `experiment` and `visits`

use clap::Args;
use ringtail_api_model::{
    AnalysisCell, AnalysisInterval, AnalysisOptions, AttributionOptions, ChangesOptions,
    CohortBasis, CohortsOptions, DateRangeSpec, ExperimentOptions, JourneysOptions, PointKind,
    SegmentsOptions, StatsFilter, VisitsOptions,
};

use super::{ScopeArguments, intervals};
use crate::{choice::choice, client::Client, exit::ExitError, filter::parse_step, output::Output};

/// The shared options together with those of one analysis.
#[derive(Args)]
pub struct AnalysisArguments<A: Args> {
    #[command(flatten)]
    scope: ScopeArguments,
    #[command(flatten)]
    options: A,
}

pub(crate) async fn run<A: Args + Into<AnalysisOptions>>(
    arguments: AnalysisArguments<A>,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let AnalysisArguments { scope, options } = arguments;
    scope.run(options.into(), client, output).await
}

#[derive(Args)]
pub struct JourneysArguments {
    /// A path, or a filter for the event at which visits are aligned. The default is their first step.
    #[arg(long, value_name = "FILTER", value_parser = parse_step)]
    point: Option<StatsFilter>,
    /// The steps before the point, up to 6. The default is 0.
    #[arg(long, value_name = "N")]
    before: Option<usize>,
    /// The steps after the point, up to 6. The default is 3.
    #[arg(long, value_name = "N")]
    after: Option<usize>,
    /// Count only pages or only events as steps.
    #[arg(long, value_name = "KIND", value_parser = choice::<PointKind>(&["page", "event"]))]
    only: Option<PointKind>,
    /// The pages and events to name at each depth. The default is 6.
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

impl From<JourneysArguments> for AnalysisOptions {
    fn from(arguments: JourneysArguments) -> Self {
        Self::Journeys(Box::new(JourneysOptions {
            point: arguments.point,
            before: arguments.before,
            after: arguments.after,
            only: arguments.only,
            limit: arguments.limit,
        }))
    }
}

#[derive(Args)]
pub struct RetentionArguments {
    /// The activity that puts a person in a cohort. The default is the first visit.
    #[arg(long, value_parser = choice::<CohortBasis>(&["first_visit", "first_order"]))]
    cohort: Option<CohortBasis>,
    /// The length of a cohort. The default is a week.
    #[arg(long, value_parser = intervals())]
    interval: Option<AnalysisInterval>,
    /// Add a breakdown by this dimension, such as `visit:first_source`.
    #[arg(long = "by", value_name = "DIMENSION")]
    dimension: Option<String>,
    /// The maximum number of dimension values. The default is 100.
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

impl From<RetentionArguments> for AnalysisOptions {
    fn from(arguments: RetentionArguments) -> Self {
        Self::Retention(Box::new(CohortsOptions {
            cohort: arguments.cohort,
            interval: arguments.interval,
            dimension: arguments.dimension,
            limit: arguments.limit,
        }))
    }
}

#[derive(Args)]
pub struct AttributionArguments {
    /// A path, or a filter for the events that are conversions. The default is purchases.
    #[arg(long, value_name = "FILTER", value_parser = parse_step)]
    conversion: Option<StatsFilter>,
    /// The dimension to credit. The default is `visit:source`.
    #[arg(long = "by", value_name = "DIMENSION")]
    dimension: Option<String>,
    /// How long before a conversion a credited visit may start. The default is 30.
    #[arg(long, value_name = "DAYS")]
    lookback_days: Option<usize>,
    /// The maximum number of dimension values. The default is 100.
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

impl From<AttributionArguments> for AnalysisOptions {
    fn from(arguments: AttributionArguments) -> Self {
        Self::Attribution(Box::new(AttributionOptions {
            conversion: arguments.conversion,
            dimension: arguments.dimension,
            lookback_days: arguments.lookback_days,
            limit: arguments.limit,
        }))
    }
}

#[derive(Args)]
pub struct ChangesArguments {
    /// The metric. The default is `visitors`.
    #[arg(long)]
    metric: Option<String>,
    /// The currency of a metric of money. The default is the reporting currency, or else the one with the most purchases.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Compare with the mean of these ranges. Can be repeated.
    #[arg(long, value_name = "RANGE", conflicts_with = "compare")]
    baseline: Vec<String>,
}

impl From<ChangesArguments> for AnalysisOptions {
    fn from(arguments: ChangesArguments) -> Self {
        Self::Changes(Box::new(ChangesOptions {
            metric: arguments.metric,
            currency: arguments.currency,
            baseline: arguments
                .baseline
                .iter()
                .map(|range| DateRangeSpec::parse(range))
                .collect(),
        }))
    }
}

#[derive(Args)]
pub struct CompareArguments {
    /// 2 to 6 filters, such as `visit:device is Mobile` or `segment is Buyers`. `all` stands for all visits.
    #[arg(value_name = "FILTER", required = true, value_parser = parse_side)]
    sides: Vec<StatsFilter>,
    /// The metrics to report, separated by commas.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "visitors,visits,pageviews,bounce_rate"
    )]
    metrics: Vec<String>,
    /// Add a trend with buckets of this length.
    #[arg(long, value_parser = intervals())]
    interval: Option<AnalysisInterval>,
}

impl From<CompareArguments> for AnalysisOptions {
    fn from(arguments: CompareArguments) -> Self {
        Self::Segments(Box::new(SegmentsOptions {
            segments: arguments.sides,
            metrics: arguments.metrics,
            interval: arguments.interval,
        }))
    }
}

#[derive(Args)]
pub struct ExperimentArguments {
    /// The name of the property that holds the variant.
    property: String,
    /// A path, or a filter for the events that are conversions. The default is purchases.
    #[arg(long, value_name = "FILTER", value_parser = parse_step)]
    conversion: Option<StatsFilter>,
    /// The variant to compare the others with. The default is `control`, or else the first by name.
    #[arg(long, value_name = "VARIANT")]
    control: Option<String>,
}

impl From<ExperimentArguments> for AnalysisOptions {
    fn from(arguments: ExperimentArguments) -> Self {
        Self::Experiment(Box::new(ExperimentOptions {
            property: arguments.property,
            conversion: arguments.conversion,
            control: arguments.control,
        }))
    }
}

#[derive(Args)]
pub struct VisitsArguments {
    /// List only the visits that contribute to this metric.
    #[arg(long)]
    metric: Option<String>,
    /// A person from an earlier list, or a visitor number from an export.
    #[arg(long, value_name = "ID", group = "subject")]
    person: Option<String>,
    /// A visitor id as it was sent.
    #[arg(long, value_name = "ID", group = "subject")]
    visitor: Option<String>,
    /// A user id as it was sent.
    #[arg(long = "user", value_name = "ID", group = "subject")]
    user_id: Option<String>,
    /// List the visits of the person who placed this order.
    #[arg(long = "order", value_name = "ID", group = "subject")]
    order_id: Option<String>,
    /// List the visits behind a number of another analysis, given as the API's `cell`.
    #[arg(long, value_name = "JSON", group = "subject", value_parser = parse_cell)]
    cell: Option<Box<AnalysisCell>>,
    /// The number of visits, up to 100. The default is 20.
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
    /// Continue an earlier list.
    #[arg(long)]
    cursor: Option<String>,
}

impl From<VisitsArguments> for AnalysisOptions {
    fn from(arguments: VisitsArguments) -> Self {
        Self::Visits(Box::new(VisitsOptions {
            metric: arguments.metric,
            person: arguments.person,
            visitor: arguments.visitor,
            user_id: arguments.user_id,
            order_id: arguments.order_id,
            cell: arguments.cell.map(|cell| *cell),
            limit: arguments.limit,
            cursor: arguments.cursor,
        }))
    }
}

fn parse_side(text: &str) -> Result<StatsFilter, String> {
    match text {
        "all" => Ok(StatsFilter::List(Vec::new())),
        _ => parse_step(text),
    }
}

fn parse_cell(text: &str) -> serde_json::Result<Box<AnalysisCell>> {
    serde_json::from_str(text)
}
