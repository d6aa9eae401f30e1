//! `ringtail alert …` and `report …`: records that send something, and so can be muted.

use clap::{Args, Subcommand};
use jiff::{SignedDuration, Timestamp};
use ringtail_api_model::{
    AlertDocument, AlertList, AlertTrigger, BucketInterval, EmailPeriod, EmailReportDocument,
    EmailReportList, MuteChange, MuteSetting, NewAlert, NewEmailReport, NotifierActivity,
};
use serde::Serialize;
use serde_json::Value;

use super::{
    choice::choice,
    client::{Client, Reply},
    filter::Filters,
    output::{Output, cell, field_table},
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

#[derive(Args)]
pub struct Alert {
    /// A name to know it by.
    name: String,
    /// What sets it off.
    #[arg(long, value_parser = choice::<AlertTrigger>(&["drop", "spike", "silence"]))]
    on: AlertTrigger,
    /// The metric that drops or spikes.
    #[arg(long, default_value = "visitors")]
    metric: String,
    /// The buckets that are judged.
    #[arg(long, default_value = "day", value_parser = choice::<BucketInterval>(&["day", "hour"]))]
    interval: BucketInterval,
    #[command(flatten)]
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

#[derive(Args)]
pub struct Report {
    /// A name to know it by.
    name: String,
    /// What one mail is about. The latest is sent at once.
    #[arg(long, value_parser = choice::<EmailPeriod>(&["week", "month"]))]
    every: EmailPeriod,
    #[command(flatten)]
    filters: Filters,
    /// To whom it is mailed; may be given several times.
    #[arg(long, value_name = "ADDRESS", required = true)]
    mail: Vec<String>,
}

impl Record for Alert {
    const KIND: &'static str = "alert";
    type Document = AlertDocument;
    type List = AlertList;

    fn filters_mut(&mut self) -> &mut [Value] {
        &mut self.filters.filters
    }

    fn into_request(self) -> impl Serialize {
        NewAlert {
            name: self.name,
            on: self.on,
            metric: Some(self.metric),
            filters: self.filters.filters,
            currency: self.currency,
            interval: Some(self.interval),
            change_percent_min: Some(self.change_percent_min),
            silence_minutes: Some(self.silence_minutes),
            webhook: self.webhook,
            mail: self.mail,
            muted: None,
        }
    }

    fn render_added(document: &AlertDocument) -> String {
        format!("added {} {}", Self::KIND, document.origin.id)
    }

    fn render_list(list: &AlertList) -> String {
        field_table!(list.alerts; origin.id, name, on, activity.state, mail, activity.problem)
    }
}

impl Record for Report {
    const KIND: &'static str = "report";
    type Document = EmailReportDocument;
    type List = EmailReportList;

    fn filters_mut(&mut self) -> &mut [Value] {
        &mut self.filters.filters
    }

    fn into_request(self) -> impl Serialize {
        NewEmailReport {
            name: self.name,
            every: self.every,
            filters: self.filters.filters,
            mail: self.mail,
            muted: None,
        }
    }

    fn render_added(document: &EmailReportDocument) -> String {
        format!("added {} {}", Self::KIND, document.origin.id)
    }

    fn render_list(list: &EmailReportList) -> String {
        field_table!(list.reports; origin.id, name, every, activity.state, mail)
    }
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
            let all = client.get::<R::List>(&path_of::<R>(&one.site)).await?.json;
            let records = all.get(format!("{kind}s")).and_then(Value::as_array);
            let found = records
                .into_iter()
                .flatten()
                .find(|record| record["id"] == one.id);
            let found = found.ok_or_else(|| {
                ExitError::new(
                    Exit::Usage,
                    format!("{} has no {kind} {}", one.site, one.id),
                )
            })?;
            return output.show(&Reply::parse(found.clone())?, log);
        }
        Command::Mute { one, hours: None } => (one, MuteSetting::Fixed(true)),
        Command::Mute {
            one,
            hours: Some(hours),
        } => (
            one,
            MuteSetting::Until(
                (Timestamp::now() + SignedDuration::from_hours(hours.into())).to_string(),
            ),
        ),
        Command::Unmute(one) => (one, MuteSetting::Fixed(false)),
    };
    let path = format!("{}/{}", path_of::<R>(&one.site), one.id);
    let record = client
        .patch::<NotifierActivity>(&path, &MuteChange { muted })
        .await?;
    output.show(&record, |record| {
        format!("{kind} {} is {}", one.id, cell(&record.state))
    })
}

/// Each notice with its deliveries, the newest first.
fn log(activity: &NotifierActivity) -> String {
    let notices = activity.notices.iter().map(|notice| {
        let deliveries = field_table!(notice.deliveries; to, state, attempts, due, error);
        format!("{}  {}\n{deliveries}", notice.at, notice.reason)
    });
    let notices: Vec<String> = notices.collect();
    match notices.is_empty() {
        true => "nothing was sent yet".to_owned(),
        false => notices.join("\n"),
    }
}
