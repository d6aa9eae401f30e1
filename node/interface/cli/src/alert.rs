//! `ringtail alert …` and `ringtail report …`: records that send notifications and can be muted.

use clap::{Args, Subcommand};
use jiff::{SignedDuration, Timestamp};
use ringtail_api_model::{
    AlertDocument, AlertList, AlertTrigger, BucketInterval, EmailPeriod, EmailReportDocument,
    EmailReportList, MuteChange, MuteSetting, NewAlert, NewEmailReport, NotifierActivity,
    StatsFilter, WebhookBodyFormat, WebhookTestResult,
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
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct NotifierArguments<R: Record> {
    #[command(subcommand)]
    command: NotifierCommand<R>,
}

#[derive(Args)]
pub struct AlertCommandArguments {
    #[command(subcommand)]
    command: AlertCommand,
}

#[derive(Subcommand)]
enum AlertCommand {
    #[command(flatten)]
    Notifier(Box<NotifierCommand<AlertArguments>>),
    /// Post a test notification to the webhook of an alert.
    Test(RecordSelector),
}

#[derive(Subcommand)]
enum NotifierCommand<R: Record> {
    #[command(flatten)]
    Record(record::RecordCommand<R>),
    #[command(about = format!("Stop one {} from sending notifications", R::NOUN))]
    Mute {
        #[command(flatten)]
        one: RecordSelector,
        /// Mute for this many hours instead of indefinitely.
        #[arg(long, value_name = "N")]
        hours: Option<u16>,
    },
    #[command(about = format!("Let a muted {} send notifications again", R::NOUN))]
    Unmute(RecordSelector),
    #[command(about = format!("Show the recent notifications and failed deliveries of one {}", R::NOUN))]
    Log(RecordSelector),
}

#[derive(Args)]
struct RecordSelector {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The id, as shown by the list command.
    id: u64,
}

#[derive(Args)]
struct AlertArguments {
    /// The name of the alert.
    name: String,
    /// The condition that triggers the alert.
    #[arg(long, value_parser = choice::<AlertTrigger>(&["drop", "spike", "silence"]))]
    on: AlertTrigger,
    /// The metric to watch for drops or spikes.
    #[arg(long, default_value = "visitors")]
    metric: String,
    /// The interval over which the metric is evaluated.
    #[arg(long, default_value = "day", value_parser = choice::<BucketInterval>(&["day", "hour"]))]
    interval: BucketInterval,
    #[command(flatten)]
    filters: Filters,
    /// The currency of a revenue metric. Defaults to the reporting currency, or else the one with the largest total.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// The minimum deviation from the expected value that triggers the alert.
    #[arg(long, value_name = "PERCENT", default_value_t = 20)]
    change_percent_min: u32,
    /// The time without events that counts as silence.
    #[arg(long, value_name = "MINUTES", default_value_t = 60)]
    silence_minutes: u32,
    /// The URL to which notifications are posted.
    #[arg(long, value_name = "URL")]
    webhook: Option<String>,
    /// The format of the webhook's body. Defaults to the one that the URL's host requires.
    #[arg(long, requires = "webhook", value_parser = choice::<WebhookBodyFormat>(&["json", "slack", "discord", "teams", "google_chat"]))]
    webhook_format: Option<WebhookBodyFormat>,
    /// An email address to notify. Can be repeated.
    #[arg(long, value_name = "ADDRESS", required_unless_present = "webhook")]
    mail: Vec<String>,
}

#[derive(Args)]
pub struct EmailReportArguments {
    /// The name of the alert.
    name: String,
    /// The period that each email covers. The report for the latest period is sent at once.
    #[arg(long, value_parser = choice::<EmailPeriod>(&["week", "month"]))]
    every: EmailPeriod,
    #[command(flatten)]
    filters: Filters,
    /// An email address to send the report to. Can be repeated.
    #[arg(long, value_name = "ADDRESS", required = true)]
    mail: Vec<String>,
}

impl Record for AlertArguments {
    const KIND: &'static str = "alert";
    type Document = AlertDocument;
    type List = AlertList;

    fn filters_mut(&mut self) -> &mut [StatsFilter] {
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
            webhook_format: self.webhook_format,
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

impl Record for EmailReportArguments {
    const KIND: &'static str = "report";
    const NOUN: &'static str = "email report";
    type Document = EmailReportDocument;
    type List = EmailReportList;

    fn filters_mut(&mut self) -> &mut [StatsFilter] {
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

pub(super) async fn run_alert(
    arguments: AlertCommandArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let selector = match arguments.command {
        AlertCommand::Notifier(command) => {
            return run(NotifierArguments { command: *command }, client, output).await;
        }
        AlertCommand::Test(selector) => selector,
    };
    let path = format!(
        "{}/{}/test",
        path_of::<AlertArguments>(&selector.site),
        selector.id
    );
    let result = client.post_empty::<WebhookTestResult>(&path).await?;
    match &result.body.error {
        Some(error) => Err(ExitError::failure(format!(
            "the test was not delivered: {error}"
        ))),
        None => output.show(&result, |_| "the webhook accepted the test".to_owned()),
    }
}

pub(super) async fn run<R: Record>(
    arguments: NotifierArguments<R>,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let kind = R::KIND;
    let (selector, muted) = match arguments.command {
        NotifierCommand::Record(command) => {
            return record::run(record::RecordArguments { command }, client, output).await;
        }
        NotifierCommand::Log(selector) => {
            let all = client
                .get::<R::List>(&path_of::<R>(&selector.site))
                .await?
                .json;
            let records = all.get(format!("{kind}s")).and_then(Value::as_array);
            let found = records
                .into_iter()
                .flatten()
                .find(|record| record["id"] == selector.id);
            let found = found.ok_or_else(|| {
                ExitError::new(
                    ExitKind::Usage,
                    format!("{} has no {kind} {}", selector.site, selector.id),
                )
            })?;
            return output.show(&Reply::parse(found.clone())?, render_log);
        }
        NotifierCommand::Mute {
            one: selector,
            hours: None,
        } => (selector, MuteSetting::Fixed(true)),
        NotifierCommand::Mute {
            one: selector,
            hours: Some(hours),
        } => (
            selector,
            MuteSetting::Until(
                (Timestamp::now() + SignedDuration::from_hours(hours.into())).to_string(),
            ),
        ),
        NotifierCommand::Unmute(selector) => (selector, MuteSetting::Fixed(false)),
    };
    let path = format!("{}/{}", path_of::<R>(&selector.site), selector.id);
    let record = client
        .patch::<NotifierActivity>(&path, &MuteChange { muted })
        .await?;
    output.show(&record, |record| {
        format!("{kind} {} is {}", selector.id, cell(&record.state))
    })
}

/// Renders each notification with its deliveries, newest first.
fn render_log(activity: &NotifierActivity) -> String {
    let notices = activity.notices.iter().map(|notice| {
        let deliveries = field_table!(notice.deliveries; to, state, attempts, due, error);
        format!("{}  {}\n{deliveries}", notice.at, notice.reason)
    });
    let notices: Vec<String> = notices.collect();
    if notices.is_empty() {
        "no notifications have been sent yet".to_owned()
    } else {
        notices.join("\n")
    }
}
