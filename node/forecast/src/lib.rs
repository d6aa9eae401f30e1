//! Expected ranges, forecasts, anomaly alerts and email reports.
//!
//! In the data flow this crate comes after *query*. Every number comes from a report ([`ReportProvider`]), so anything
//! that can be counted can be forecast. [`Forecaster`] serves forecast requests. [`NotificationSender`] runs on the
//! leader of the metadata group and records its findings and deliveries in each record's outbox.
//!
//! The crate deliberately knows nothing about HTTP routes, keys, cells or replicas.

mod alerting;
mod response;
mod digest;
mod error;
mod explain;
mod forecaster;
mod grid;
mod email;
mod mail;
mod measure;
pub mod model;
mod notification;
mod transport;
mod schedule;
mod sender;
mod admission;
mod source;
mod webhook;
mod format;

pub use response::Forecast;
pub use error::ForecastError;
pub use forecaster::{Forecaster, ForecastRequest};
pub use email::{EmailBlock, EmailFigure, Email, EmailLine};
pub use mail::{MailOptions, Mailer, SmtpSecurity};
pub use notification::Notification;
pub use transport::NotificationTransport;
pub use sender::{NotificationSender, SenderOptions};
pub use source::{ReportProvider, ReportSource};
pub use webhook::{WebhookTargets, WebhookClient};
