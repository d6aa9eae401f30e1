//! `ringtail reprocess`: history under other rules.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use ringtail_api_model::{
    DiffDocument, GenerationsDocument, MetricCell, NewReprocess, NextGenerationDocument,
};

use super::{
    client::{Client, encoded},
    output::{Output, cells, remark, table},
    progress,
    query::text,
    status::drops_not_kept,
};
use crate::exit::{Exit, ExitError};

/// Steps of the bar.
const BAR_STEPS: u64 = 1_000;

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    begin: Option<Begin>,
}

#[derive(Args)]
struct Begin {
    /// The sites' domains, with commas between.
    #[arg(
        long = "site",
        value_name = "DOMAIN",
        value_delimiter = ',',
        required = true
    )]
    sites: Vec<String>,
    /// Rule file (TOML); without it, history is derived anew under the rules that it has.
    #[arg(long, value_name = "FILE")]
    rules: Option<PathBuf>,
    /// Rules about events hold for those of this date (in the site's zone) or instant and later.
    #[arg(long, value_name = "DATE", requires = "rules")]
    from: Option<String>,
    /// What the rules are called; the file's name by default.
    #[arg(long, value_name = "TEXT")]
    label: Option<String>,
    /// Do not wait until it is built.
    #[arg(long)]
    detach: bool,
}

#[derive(Args)]
struct Sites {
    /// The sites' domains, with commas between.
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
    /// Tell the generations of a site, and how far the next one is.
    Status(Sites),
    /// Wait until the next generation is built.
    Wait(Sites),
    /// Show every metric before and after.
    Diff(Diff),
    /// Serve the next generation from now on.
    Switch(Sites),
    /// Serve the former generation again.
    Undo(Sites),
    /// Give the former generation up: nobody goes back to it.
    Accept(Sites),
    /// Build no further for now.
    Pause(Sites),
    /// Build on.
    Resume(Sites),
    /// Give the next generation up.
    Cancel(Sites),
}

#[derive(Args)]
struct Diff {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// `day`, `7d`, `month`, `all`, …, or two dates with a comma between.
    #[arg(long, value_name = "RANGE", default_value = "all")]
    range: String,
    /// `time:month`, `visit:channel`, …, with commas between; without it, totals.
    #[arg(long, value_name = "DIMENSIONS", default_value = "")]
    by: String,
    /// Show rows that are the same, too.
    #[arg(long)]
    all: bool,
}

pub(super) async fn run(
    arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (step, sites) = match (arguments.command, arguments.begin) {
        (Some(Command::Status(sites)), _) => return status(&sites, client, output).await,
        (Some(Command::Wait(sites)), _) => return wait(&sites.sites, client, output).await,
        (Some(Command::Diff(wanted)), _) => return diff(&wanted, client, output).await,
        (Some(Command::Switch(sites)), _) => ("switch", sites),
        (Some(Command::Undo(sites)), _) => ("undo", sites),
        (Some(Command::Accept(sites)), _) => ("accept", sites),
        (Some(Command::Pause(sites)), _) => ("pause", sites),
        (Some(Command::Resume(sites)), _) => ("resume", sites),
        (Some(Command::Cancel(sites)), _) => ("cancel", sites),
        (None, Some(wanted)) => return begin(wanted, client, output).await,
        (None, None) => {
            let message = "`--site DOMAIN` or a command is needed: see `ringtail reprocess --help`";
            return Err(ExitError::new(Exit::Usage, message));
        }
    };
    for site in &sites.sites {
        let path = format!("{}/{step}", path_of(site));
        let document = client.post_empty(&path).await?;
        output.show(&document, render)?;
    }
    Ok(())
}

async fn begin(wanted: Begin, client: &Client, output: Output) -> Result<(), ExitError> {
    let rules = wanted.rules.as_ref().map(std::fs::read_to_string);
    let rules = rules.transpose().map_err(|error| {
        let path = wanted.rules.clone().unwrap_or_default();
        ExitError::new(Exit::Usage, format!("{}: {error}", path.display()))
    })?;
    let name = wanted.rules.as_ref().and_then(|path| path.file_name());
    let name = name.map(|name| name.to_string_lossy().into_owned());
    let label = wanted.label.or(name).unwrap_or_default();
    let body = NewReprocess {
        rules,
        from: wanted.from,
        label,
    };
    for site in &wanted.sites {
        let begun = client.post(&path_of(site), &body).await?;
        if wanted.detach {
            output.show(&begun, render)?;
        }
    }
    match wanted.detach {
        true => Ok(()),
        false => wait(&wanted.sites, client, output).await,
    }
}

/// Shows a bar on stderr until all sites are built.
async fn wait(sites: &[String], client: &Client, output: Output) -> Result<(), ExitError> {
    for site in sites {
        let built = progress::until_over(site, async |bar| {
            let document = client
                .get_patiently::<GenerationsDocument>(&path_of(site))
                .await?;
            let Some(next) = &document.body.next else {
                let message = format!("{site} is not being reprocessed");
                return Err(ExitError::failure(message));
            };
            let share = next.build.progress;
            bar.set_length(BAR_STEPS);
            bar.set_position((share * BAR_STEPS as f64) as u64);
            let events = next.build.events;
            bar.set_message(match next.is_paused {
                true => format!("{events} events, paused"),
                false => format!("{events} events"),
            });
            let is_complete = next.build.is_complete;
            Ok(is_complete.then_some(document))
        });
        output.show(&built.await?, render)?;
    }
    if !output.is_json {
        remark("built; `ringtail reprocess diff` compares, `ringtail reprocess switch` serves it");
    }
    Ok(())
}

async fn status(sites: &Sites, client: &Client, output: Output) -> Result<(), ExitError> {
    for site in &sites.sites {
        let document = client.get(&path_of(site)).await?;
        output.show(&document, render)?;
    }
    Ok(())
}

async fn diff(wanted: &Diff, client: &Client, output: Output) -> Result<(), ExitError> {
    let (range, by) = (encoded(&wanted.range), encoded(&wanted.by));
    let path = format!("{}/diff?range={range}&by={by}", path_of(&wanted.site));
    let difference = client.get(&path).await?;
    output.show(&difference, |difference| {
        render_diff(difference, wanted.all)
    })
}

fn path_of(site: &str) -> String {
    format!("/api/v1/sites/{}/reprocess", encoded(site))
}

fn render(document: &GenerationsDocument) -> String {
    let columns = ["site", "role", "generation", "state", "label", "created"];
    let fed = |record| (record, "fed".to_owned());
    let next = document.next.as_ref();
    let generations = [
        ("serving", Some(fed(&document.serving))),
        ("former", document.former.as_ref().map(fed)),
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
        (false, false) => format!("built to {:.0} %", share * 100.0),
    }
}

/// A line for each metric of each row.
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
                text(before),
                text(after),
                change(before, after),
            ]);
        }
    }
    let lines = match lines.is_empty() {
        true => "nothing differs\n".to_owned(),
        false => table(&["of", "metric", "before", "after", "change"], &lines),
    };
    lines + &drops_not_kept(difference.drops_not_kept, "the nodes were started")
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
