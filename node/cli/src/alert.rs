//! `ringtail alert …` and `report …`: records that send something, and so can be muted.

use clap::{Args, Subcommand};
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    client::Client,
    filter::Filters,
    output::{Output, field, table},
    record::{self, Record, path_of},
};
use crate::exit::{Exit, ExitError};

#[derive(Args)]
pub struct Arguments<R: Args> {
    #[command(subcommand)]
    command: Command<R>,
}

#[derive(Subcommand)]
enum Command<R: Args> {
    #[command(flatten)]
    Record(record::Command<R>),
    /// Let one send nothing.
    Mute {
        #[command(flatten)]
        one: One,
        /// For so long; without it, until it is unmuted.
        #[arg(long, value_name = "N")]
        hours: Option<u16>,
    },
    /// Let one send again.
    Unmute(One),
    /// Tell what one has sent lately, and what has failed.
    Log(One),
}

#[derive(Args)]
struct One {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// Its id, as the list shows it.
    id: u64,
}

#[derive(Args, Serialize)]
pub struct Alert {
    /// A name to know it by.
    name: String,
    /// What sets it off.
    #[arg(long, value_parser = ["drop", "spike", "silence"])]
    on: String,
    /// The metric that drops or spikes.
    #[arg(long, default_value = "visitors")]
    metric: String,
    /// The buckets that are judged.
    #[arg(long, default_value = "day", value_parser = ["day", "hour"])]
    interval: String,
    #[command(flatten)]
    #[serde(flatten)]
    filters: Filters,
    /// Of a metric of money; without it, the one with the largest sum.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// A smaller difference from the expected value is not told.
    #[arg(long, value_name = "PERCENT", default_value_t = 20)]
    change_percent_min: u32,
    /// So long without an event is silence.
    #[arg(long, value_name = "MINUTES", default_value_t = 60)]
    silence_minutes: u32,
    /// Where notices are posted.
    #[arg(long, value_name = "URL")]
    webhook: Option<String>,
    /// To whom they are mailed; may be given several times.
    #[arg(long, value_name = "ADDRESS", required_unless_present = "webhook")]
    mail: Vec<String>,
}

#[derive(Args, Serialize)]
pub struct Report {
    /// A name to know it by.
    name: String,
    /// What one mail is about. The latest is sent at once.
    #[arg(long, value_parser = ["week", "month"])]
    every: String,
    #[command(flatten)]
    #[serde(flatten)]
    filters: Filters,
    /// To whom it is mailed; may be given several times.
    #[arg(long, value_name = "ADDRESS", required = true)]
    mail: Vec<String>,
}

impl Record for Alert {
    const KIND: &'static str = "alert";
    const COLUMNS: &'static [&'static str] = &["id", "name", "on", "state", "mail", "problem"];
}

impl Record for Report {
    const KIND: &'static str = "report";
    const COLUMNS: &'static [&'static str] = &["id", "name", "every", "state", "mail"];
}

pub(super) async fn run<R: Record>(
    arguments: Arguments<R>,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let kind = R::KIND;
    let (one, muted) = match arguments.command {
        Command::Record(command) => {
            return record::run(record::Arguments { command }, client, output).await;
        }
        Command::Log(one) => {
            let all = client.get(&path_of::<R>(&one.site)).await?;
            let found = list(&all, &format!("{kind}s"))
                .find(|record| record.get("id") == Some(&json!(one.id)));
            let found = found.ok_or_else(|| {
                ExitError::new(
                    Exit::Usage,
                    format!("{} has no {kind} {}", one.site, one.id),
                )
            })?;
            return output.print(found, log);
        }
        Command::Mute { one, hours: None } => (one, json!(true)),
        Command::Mute {
            one,
            hours: Some(hours),
        } => (
            one,
            json!(Timestamp::now() + SignedDuration::from_hours(hours.into())),
        ),
        Command::Unmute(one) => (one, json!(false)),
    };
    let path = format!("{}/{}", path_of::<R>(&one.site), one.id);
    let record = client.patch(&path, &json!({"muted": muted})).await?;
    output.print(&record, |record| {
        format!("{kind} {} is {}", one.id, field(record, "state"))
    })
}

fn list<'a>(document: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    document
        .get(name)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

/// Each notice with its deliveries, the newest first.
fn log(record: &Value) -> String {
    let columns = ["to", "state", "attempts", "due", "error"];
    let notices = list(record, "notices").map(|notice| {
        let row = |delivery| columns.map(|name| field(delivery, name)).to_vec();
        let rows: Vec<Vec<String>> = list(notice, "deliveries").map(row).collect();
        format!(
            "{}  {}\n{}",
            field(notice, "at"),
            field(notice, "reason"),
            table(&columns, &rows)
        )
    });
    let notices: Vec<String> = notices.collect();
    match notices.is_empty() {
        true => "nothing was sent yet".to_owned(),
        false => notices.join("\n"),
    }
}
