//! Expected ranges, forecasts, anomaly alerts and email reports.
//!
//! In the data flow this crate comes after *query*. Every number comes from a report ([`ReportProvider`]), so anything
//! that can be counted can be forecast. [`Forecaster`] serves forecast requests. [`NotificationSender`] runs on the
//! leader of the metadata group and records its findings and deliveries in each record's outbox.
//!
//! The crate deliberately knows nothing about HTTP routes, keys, cells or replicas.

mod admission;
mod alerting;
mod digest;
mod email;
mod error;
mod explain;
mod forecaster;
mod format;
mod grid;
mod history;
mod mail;
mod measure;
pub mod model;
mod notification;
mod quota;
mod response;
mod schedule;
mod sender;
mod signing;
mod source;
mod transport;
mod unsubscribe;
mod webhook;
mod webhook_body;

pub use email::{Email, EmailBlock, EmailFigure, EmailLine, EmailLinks};
pub use error::ForecastError;
pub use forecaster::{ForecastRequest, Forecaster};
pub use mail::{MailOptions, Mailer, SmtpSecurity};
pub use notification::Notification;
pub use response::Forecast;
pub use sender::{NotificationSender, SenderOptions};
pub use signing::{SigningKey, WebhookSecret};
pub use source::{ReportProvider, ReportSource};
pub use transport::NotificationTransport;
pub use unsubscribe::UnsubscribeLink;
pub use webhook::WebhookClient;
