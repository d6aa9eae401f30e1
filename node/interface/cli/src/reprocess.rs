//! `ringtail reprocess`: rebuilds a site's history with different rules.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use ringtail_api_model::{
    DiffDocument, GenerationsDocument, MetricCell, NewReprocess, NextGenerationDocument,
};

use super::{
    client::{Client, encoded},
    output::{Output, cells, print_note, table},
    progress,
    query::format_cell,
    status::drops_not_stored,
};
use crate::exit::{ExitError, ExitKind};

/// The resolution of the progress bar.
const BAR_STEPS: u64 = 1_000;

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct ReprocessArguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    begin: Option<StartArguments>,
}

#[derive(Args)]
struct StartArguments {
    /// The domains of the sites, separated by commas.
    #[arg(
        long = "site",
        value_name = "DOMAIN",
        value_delimiter = ',',
        required = true
    )]
    sites: Vec<String>,
    /// A TOML file with the new rules. By default, the history is rebuilt with its current rules.
    #[arg(long, value_name = "FILE")]
    rules: Option<PathBuf>,
    /// Apply the event rules only from this date (in the site's time zone) or timestamp on.
    #[arg(long, value_name = "DATE", requires = "rules")]
    from: Option<String>,
    /// A label for the rules. Defaults to the file name.
    #[arg(long, value_name = "TEXT")]
    label: Option<String>,
    /// Return without waiting for the rebuild to finish.
    #[arg(long)]
    detach: bool,
}

#[derive(Args)]
struct SitesArguments {
    /// The domains of the sites, separated by commas.
    #[arg(
        long = "site",
        value_name = "DOMAIN",
        value_delimiter = ',',
        required = true
    )]
    sites: Vec<String>,
}

#[derive(Subcommand)]
enum Command {
    /// Show a site's generations and the progress of the next one.
    Status(SitesArguments),
    /// Wait until the next generation is built.
    Wait(SitesArguments),
    /// Compare all metrics before and after reprocessing.
    Diff(Diff),
    /// Start serving reports from the next generation.
    Switch(SitesArguments),
    /// Switch back to the previous generation.
    Undo(SitesArguments),
    /// Delete the previous generation; this cannot be undone.
    Accept(SitesArguments),
    /// Pause building the next generation.
    Pause(SitesArguments),
    /// Resume building the next generation.
    Resume(SitesArguments),
    /// Stop building the next generation and delete it.
    Cancel(SitesArguments),
}

#[derive(Args)]
struct Diff {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The time range: `day`, `7d`, `month`, `all`, …, or two dates separated by a comma.
    #[arg(long, value_name = "RANGE", default_value = "all")]
    range: String,
    /// The dimensions to group by, separated by commas: `time:month`, `visit:channel`, …. By default, only totals are
    /// shown.
    #[arg(long, value_name = "DIMENSIONS", default_value = "")]
    by: String,
    /// Also show unchanged rows.
    #[arg(long)]
    all: bool,
}

pub(super) async fn run(
    arguments: ReprocessArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (step, sites) = match (arguments.command, arguments.begin) {
        (Some(Command::Status(sites)), _) => return status(&sites, client, output).await,
        (Some(Command::Wait(sites)), _) => return wait(&sites.sites, client, output).await,
        (Some(Command::Diff(requested)), _) => return diff(&requested, client, output).await,
        (Some(Command::Switch(sites)), _) => ("switch", sites),
        (Some(Command::Undo(sites)), _) => ("undo", sites),
        (Some(Command::Accept(sites)), _) => ("accept", sites),
        (Some(Command::Pause(sites)), _) => ("pause", sites),
        (Some(Command::Resume(sites)), _) => ("resume", sites),
        (Some(Command::Cancel(sites)), _) => ("cancel", sites),
        (None, Some(requested)) => return start(requested, client, output).await,
        (None, None) => {
            let message =
                "`--site DOMAIN` or a subcommand is required; see `ringtail reprocess --help`";
            return Err(ExitError::new(ExitKind::Usage, message));
        }
    };
    for site in &sites.sites {
        let path = format!("{}/{step}", path_of(site));
        let document = client.post_empty(&path).await?;
        output.show(&document, render)?;
    }
    Ok(())
}

async fn start(
    arguments: StartArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let rules = arguments.rules.as_ref().map(std::fs::read_to_string);
    let rules = rules.transpose().map_err(|error| {
        let path = arguments.rules.clone().unwrap_or_default();
        ExitError::new(ExitKind::Usage, format!("{}: {error}", path.display()))
    })?;
    let name = arguments.rules.as_ref().and_then(|path| path.file_name());
    let name = name.map(|name| name.to_string_lossy().into_owned());
    let label = arguments.label.or(name).unwrap_or_default();
    let body = NewReprocess {
        rules,
        from: arguments.from,
        label,
    };
    for site in &arguments.sites {
        let started = client.post(&path_of(site), &body).await?;
        if arguments.detach {
            output.show(&started, render)?;
        }
    }
    if arguments.detach {
        Ok(())
    } else {
        wait(&arguments.sites, client, output).await
    }
}

/// Shows a progress bar on stderr until all sites are rebuilt.
async fn wait(sites: &[String], client: &Client, output: Output) -> Result<(), ExitError> {
    for site in sites {
        let built = progress::poll_until_done(site, async |bar| {
            let document = client
                .get_with_retries::<GenerationsDocument>(&path_of(site))
                .await?;
            let Some(next) = &document.body.next else {
                let message = format!("{site} is not being reprocessed");
                return Err(ExitError::failure(message));
            };
            let share = next.build.progress;
            bar.set_length(BAR_STEPS);
            bar.set_position((share * BAR_STEPS as f64) as u64);
            let events = next.build.events;
            bar.set_message(if next.is_paused {
                format!("{events} events, paused")
            } else {
                format!("{events} events")
            });
            let is_complete = next.build.is_complete;
            Ok(is_complete.then_some(document))
        });
        output.show(&built.await?, render)?;
    }
    if !output.is_json {
        print_note(
            "the new generation is built; compare it with `ringtail reprocess diff` and serve it with `ringtail \
             reprocess switch`",
        );
    }
    Ok(())
}

async fn status(sites: &SitesArguments, client: &Client, output: Output) -> Result<(), ExitError> {
    for site in &sites.sites {
        let document = client.get(&path_of(site)).await?;
        output.show(&document, render)?;
    }
    Ok(())
}

async fn diff(arguments: &Diff, client: &Client, output: Output) -> Result<(), ExitError> {
    let (range, by) = (encoded(&arguments.range), encoded(&arguments.by));
    let path = format!("{}/diff?range={range}&by={by}", path_of(&arguments.site));
    let difference = client.get(&path).await?;
    output.show(&difference, |difference| {
        render_diff(difference, arguments.all)
    })
}

fn path_of(site: &str) -> String {
    format!("/api/v1/sites/{}/reprocess", encoded(site))
}

fn render(document: &GenerationsDocument) -> String {
    let columns = ["site", "role", "generation", "state", "label", "created"];
    let active = |record| (record, "active".to_owned());
    let next = document.next.as_ref();
    let generations = [
        ("serving", Some(active(&document.serving))),
        ("former", document.former.as_ref().map(active)),
        ("next", next.map(|next| (&next.generation, state_of(next)))),
    ];
    let rows = generations.into_iter().filter_map(|(role, generation)| {
        let (record, state) = generation?;
        Some(cells![
            document.site,
            role,
            record.generation,
            state,
            record.label,
            record.created
        ])
    });
    table(&columns, &rows.collect::<Vec<_>>())
}

fn state_of(next: &NextGenerationDocument) -> String {
    let share = next.build.progress;
    match (next.build.is_complete, next.is_paused) {
        (true, _) => "built".to_owned(),
        (false, true) => format!("paused at {:.0} %", share * 100.0),
        (false, false) => format!("building, {:.0} %", share * 100.0),
    }
}

/// Renders one line for each metric of each row.
fn render_diff(difference: &DiffDocument, shows_all: bool) -> String {
    let mut lines = Vec::new();
    for row in &difference.rows {
        for (position, metric) in difference.metrics.iter().enumerate() {
            let [before, after] =
                [&row.before, &row.after].map(|values| values.as_ref()?.get(position)?.as_ref());
            if before == after && !shows_all {
                continue;
            }
            lines.push(vec![
                row.dimensions.join(", "),
                metric.clone(),
                format_cell(before),
                format_cell(after),
                change(before, after),
            ]);
        }
    }
    let lines = if lines.is_empty() {
        "no differences\n".to_owned()
    } else {
        table(
            &["dimensions", "metric", "before", "after", "change"],
            &lines,
        )
    };
    lines + &drops_not_stored(difference.drops_not_kept, "the nodes were started")
}

fn change(before: Option<&MetricCell>, after: Option<&MetricCell>) -> String {
    let number = |value: Option<&MetricCell>| match value {
        Some(MetricCell::Number(number)) => number.as_f64(),
        _ => None,
    };
    match (number(before), number(after)) {
        (Some(before), Some(after)) if before != 0.0 => {
            format!("{:+.1} %", (after - before) / before * 100.0)
        }
        _ => "-".to_owned(),
    }
}
