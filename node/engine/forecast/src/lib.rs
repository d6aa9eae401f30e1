//! Expected ranges, forecasts, anomaly alerts and email reports.
//!
//! In the data flow this crate comes after *query*. Every number comes from a report ([`ReportProvider`]), so anything
//! that can be counted can be forecast. [`Forecaster`] serves forecast requests. [`NotificationSender`] runs on the
//! leader of the metadata group and records its findings and deliveries in each record's outbox.
//! `ringtail-notify` sends the emails and webhooks.
//!
//! The crate deliberately knows nothing about HTTP routes, keys, cells or replicas.

mod admission;
mod alerting;
mod digest;
mod error;
mod explain;
mod forecaster;
mod format;
mod grid;
mod history;
mod measure;
pub mod model;
mod notification;
mod response;
mod schedule;
mod sender;
mod source;

pub use alerting::test_notice;
pub use error::ForecastError;
pub use forecaster::{ForecastRequest, Forecaster};
pub use notification::{NextCheck, Notification};
pub use response::Forecast;
pub use sender::{NotificationSender, PartitionActivity, RecipientPolicy, SenderOptions};
pub use source::{ReportProvider, ReportSource};
