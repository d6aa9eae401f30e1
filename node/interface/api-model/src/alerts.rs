//! Alerts and email reports.

use serde::{Deserialize, Serialize};

use crate::{BucketInterval, RecordOrigin, StatsFilter};

/// The condition that fires an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AlertTrigger {
    /// A bucket is far below its expected value.
    Drop,
    /// A bucket is far above its expected value.
    Spike,
    /// No event has arrived for `silence_minutes`, although one arrived in the last 30 days.
    Silence,
}

/// The format of a webhook's body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookBodyFormat {
    /// Ringtail's fields, which Slack and Mattermost also accept.
    #[serde(alias = "slack")]
    Json,
    /// A Discord message.
    Discord,
    /// Ringtail's fields and an Adaptive Card for Microsoft Teams.
    Teams,
    /// A Google Chat message.
    GoogleChat,
}

/// The outcome of a test notification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct WebhookTestResult {
    /// Whether the receiver responded with a 2xx status.
    pub is_sent: bool,
    /// The reason why the delivery failed.
    pub error: Option<String>,
}

/// The period that one email report covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum EmailPeriod {
    /// Monday to Sunday.
    Week,
    /// A calendar month.
    Month,
}

/// Whether notifications are muted: a boolean, or the RFC 3339 time at which muting ends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(untagged)]
pub enum MuteSetting {
    /// Applies until it is changed.
    Fixed(bool),
    /// Muted until this time.
    Until(String),
}

/// Mutes or unmutes an alert or email report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MuteChange {
    /// The new setting.
    pub muted: MuteSetting,
}

/// An alert to store. At least one of `webhook` and `mail` is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAlert {
    /// A name that is unique within the site.
    pub name: String,
    /// The condition that fires the alert.
    pub on: AlertTrigger,
    /// The metric to watch. The default is `visitors`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub metric: Option<String>,
    /// Filters as in reports.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// The currency of a revenue metric. The default is the reporting currency, or else the one with the largest total.
    pub currency: Option<String>,
    /// The bucket size. The default is `day`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub interval: Option<BucketInterval>,
    /// The smallest deviation from the expected value that fires, in percent. The default is 20.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub change_percent_min: Option<u32>,
    /// Minutes without events that count as silence, 5 to 2,880. The default is 60.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub silence_minutes: Option<u32>,
    /// A URL to which notifications are posted.
    pub webhook: Option<String>,
    /// The format of the webhook's body. By default it is inferred from the URL's host. It needs feature level 7.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook_format: Option<WebhookBodyFormat>,
    /// Up to 10 email addresses.
    #[serde(default)]
    pub mail: Vec<String>,
    /// Whether notifications are muted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub muted: Option<MuteSetting>,
}

/// An alert and its recent notifications.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AlertDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The name of the alert.
    pub name: String,
    /// The condition that fires the alert.
    pub on: AlertTrigger,
    /// The watched metric.
    pub metric: String,
    /// Filters as in reports.
    pub filters: Vec<StatsFilter>,
    /// The currency of a revenue metric.
    pub currency: Option<String>,
    /// The bucket size.
    pub interval: BucketInterval,
    /// The smallest deviation from the expected value that fires, in percent.
    pub change_percent_min: u32,
    /// Minutes without events that count as silence.
    pub silence_minutes: u32,
    /// The URL to which notifications are posted.
    pub webhook: Option<String>,
    /// The format of the webhook's body, if one was chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub webhook_format: Option<WebhookBodyFormat>,
    /// The secret that verifies the webhook's `webhook-id`, `webhook-timestamp` and `webhook-signature` headers, as
    /// specified by Standard Webhooks. To change it, add the alert again. It is absent, and webhooks are unsigned, while
    /// some node is below feature level 7.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub webhook_secret: Option<String>,
    /// The email recipients.
    pub mail: Vec<String>,
    /// Whether notifications are muted.
    pub muted: MuteSetting,
    /// The state and recent notifications.
    #[serde(flatten)]
    pub activity: NotifierActivity,
}

/// The alerts of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AlertList {
    /// The alerts, oldest first.
    pub alerts: Vec<AlertDocument>,
}

/// An email report to store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewEmailReport {
    /// A name that is unique within the site.
    pub name: String,
    /// The period that one email covers.
    pub every: EmailPeriod,
    /// Filters as in reports.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// Up to 10 email addresses.
    pub mail: Vec<String>,
    /// Whether the emails are muted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub muted: Option<MuteSetting>,
}

/// An email report and its recent deliveries.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EmailReportDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The name of the report.
    pub name: String,
    /// The period that one email covers.
    pub every: EmailPeriod,
    /// Filters as in reports.
    pub filters: Vec<StatsFilter>,
    /// The email recipients.
    pub mail: Vec<String>,
    /// Whether the emails are muted.
    pub muted: MuteSetting,
    /// The state and recent notifications.
    #[serde(flatten)]
    pub activity: NotifierActivity,
}

/// The email reports of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EmailReportList {
    /// The reports, oldest first.
    pub reports: Vec<EmailReportDocument>,
}

/// The state of an alert or email report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NotifierState {
    /// It is active and not firing.
    Ok,
    /// The condition of the alert holds.
    Firing,
    /// It is muted.
    Muted,
    /// Its site is paused or suspended.
    Paused,
}

/// The state and recent notifications of an alert or email report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NotifierActivity {
    /// The current state.
    pub state: NotifierState,
    /// The end of the last processed bucket or period, in the site's local time.
    pub covered_until: Option<String>,
    /// Why evaluation fails, for example too little history or a removed segment, or the currencies that it leaves out.
    pub problem: Option<String>,
    /// Up to five notifications, newest first.
    pub notices: Vec<NotificationDocument>,
    /// The recipients who get no emails, because they have not confirmed their address or their account is disabled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}

/// One notification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NotificationDocument {
    /// An id that is the same in every delivery attempt.
    pub id: String,
    /// When the notification was created (RFC 3339).
    pub at: String,
    /// The cause, as a sentence.
    pub reason: String,
    /// One delivery for each recipient.
    pub deliveries: Vec<DeliveryDocument>,
}

/// The state of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryOutcome {
    /// An attempt is pending or in progress.
    Waiting,
    /// The recipient accepted the notification.
    Sent,
    /// All attempts failed.
    Failed,
    /// The record was muted or the recipient was removed.
    Cancelled,
}

/// The delivery of a notification to one recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DeliveryDocument {
    /// An email address, or `webhook`.
    pub to: String,
    /// The state of the delivery.
    pub state: DeliveryOutcome,
    /// The number of attempts so far.
    pub attempts: u32,
    /// The earliest time of the next attempt (RFC 3339), while the delivery is waiting.
    pub due: Option<String>,
    /// The error of the last attempt.
    pub error: Option<String>,
}
