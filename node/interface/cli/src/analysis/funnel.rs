//! `ringtail funnel …`

use clap::{Args, Subcommand};
use ringtail_api_model::{
    AnalysisInterval, AnalysisOptions, FunnelDocument, FunnelList, FunnelOptions, NewFunnel,
    StatsFilter, SuggestedFunnel, SuggestionOptions,
};
use serde::Serialize;

use super::{ScopeArguments, intervals, path_of};
use crate::{
    client::Client,
    exit::{ExitError, ExitKind},
    filter::parse_step,
    output::{Output, field_table},
    record::{self, Record, RecordArguments, RecordCommand},
};

#[derive(Args)]
pub struct FunnelArguments {
    #[command(subcommand)]
    command: FunnelCommand,
}

#[derive(Subcommand)]
enum FunnelCommand {
    /// Count the people who pass the given steps, a saved funnel, or else the suggested funnel.
    Run(RunArguments),
    /// Show the steps that most converting visits take.
    Suggest {
        #[command(flatten)]
        scope: ScopeArguments,
        /// A path, or a filter for the last step. The default is a purchase, or else any goal.
        #[arg(long, value_name = "FILTER", value_parser = parse_step)]
        conversion: Option<StatsFilter>,
    },
    #[command(flatten)]
    Saved(RecordCommand<SavedArguments>),
}

#[derive(Args)]
struct StepArguments {
    /// A path such as `/cart`, or a filter such as `event:name is purchase`. Repeat it for each of 2 to 10 steps.
    #[arg(long = "step", value_name = "FILTER", value_parser = parse_step)]
    steps: Vec<StatsFilter>,
    /// The longest time from the first step to the last. By default, all steps must be in one visit.
    #[arg(long, value_name = "SECONDS")]
    within_seconds: Option<u64>,
    /// Allow no other events between the steps.
    #[arg(long)]
    consecutive: bool,
}

#[derive(Args)]
struct RunArguments {
    /// A saved funnel.
    #[arg(value_name = "NAME|ID", conflicts_with = "steps")]
    saved: Option<String>,
    #[command(flatten)]
    scope: ScopeArguments,
    #[command(flatten)]
    definition: StepArguments,
    /// Add a breakdown by the first step's value of this dimension.
    #[arg(long, value_name = "DIMENSION")]
    by: Option<String>,
    /// Add a trend with buckets of this length.
    #[arg(long, value_parser = intervals())]
    interval: Option<AnalysisInterval>,
    /// The maximum number of dimension values. The default is 100.
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

#[derive(Args)]
struct SavedArguments {
    /// The name of the funnel.
    name: String,
    #[command(flatten)]
    definition: StepArguments,
}

impl Record for SavedArguments {
    const KIND: &'static str = "funnel";
    const NOUN: &'static str = "saved funnel";
    type Document = FunnelDocument;
    type List = FunnelList;

    fn filters_mut(&mut self) -> &mut [StatsFilter] {
        &mut self.definition.steps
    }

    fn into_request(self) -> impl Serialize {
        NewFunnel {
            name: self.name,
            steps: self.definition.steps,
            within_seconds: self.definition.within_seconds,
            consecutive: self.definition.consecutive,
        }
    }

    fn render_added(document: &FunnelDocument) -> String {
        format!("added {} {}", Self::KIND, document.origin.id)
    }

    fn render_list(list: &FunnelList) -> String {
        field_table!(list.funnels; origin.id, name, within_seconds, consecutive, steps, origin.made_by)
    }
}

pub(crate) async fn run(
    arguments: FunnelArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        FunnelCommand::Run(arguments) => count(arguments, client, output).await,
        FunnelCommand::Suggest { scope, conversion } => {
            let options =
                AnalysisOptions::FunnelSuggestion(Box::new(SuggestionOptions { conversion }));
            scope.run(options, client, output).await
        }
        FunnelCommand::Saved(command) => {
            record::run(RecordArguments { command }, client, output).await
        }
    }
}

async fn count(arguments: RunArguments, client: &Client, output: Output) -> Result<(), ExitError> {
    let (scope, definition) = (arguments.scope, arguments.definition);
    let mut options = Box::new(FunnelOptions {
        steps: definition.steps,
        within_seconds: definition.within_seconds,
        consecutive: definition.consecutive,
        dimension: arguments.by,
        interval: arguments.interval,
        limit: arguments.limit,
    });
    if let Some(name) = &arguments.saved {
        let saved = find_saved(name, &scope.site, client).await?;
        options.steps = saved.steps;
        options.within_seconds = options.within_seconds.or(saved.within_seconds);
        options.consecutive |= saved.consecutive;
    } else if options.steps.is_empty() {
        options.steps = suggested_steps(&scope, client).await?;
    }
    scope
        .run(AnalysisOptions::Funnel(options), client, output)
        .await
}

/// Finds a saved funnel. Names take precedence over ids, because a name may be a number.
async fn find_saved(name: &str, site: &str, client: &Client) -> Result<FunnelDocument, ExitError> {
    let path = record::path_of::<SavedArguments>(site);
    let funnels = client.get::<FunnelList>(&path).await?.body.funnels;
    let by_name = funnels.iter().find(|funnel| funnel.name == name);
    let by_id = || {
        funnels
            .iter()
            .find(|funnel| name.parse() == Ok(funnel.origin.id))
    };
    by_name.or_else(by_id).cloned().ok_or_else(|| {
        let message = format!("{site} has no funnel {name:?}; see `ringtail funnel list`");
        ExitError::new(ExitKind::Usage, message)
    })
}

async fn suggested_steps(
    scope: &ScopeArguments,
    client: &Client,
) -> Result<Vec<StatsFilter>, ExitError> {
    let options = AnalysisOptions::FunnelSuggestion(Box::default());
    let request = scope.request(options, client).await?;
    let reply = client
        .post::<SuggestedFunnel>(&path_of(&request), &request)
        .await?;
    if reply.body.steps.is_empty() {
        let message = "the visits of this range have no common path to a conversion; give the steps with --step";
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    Ok(reply.body.steps)
}
