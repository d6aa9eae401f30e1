//! What comes next, and what is odd: expected bands, forecasts, alerts and mailed reports.
//!
//! Place in the flow: behind *query*. Every number comes from a report ([`Reports`]), so whatever can be counted can be
//! forecast. [`Forecaster`] answers questions; [`Sender`] runs on the leader of the metadata and keeps in each record's
//! outbox what it has found and sent.
//!
//! It deliberately knows nothing of HTTP routes, keys, cells or replicas.

mod alerting;
mod answer;
mod digest;
mod error;
mod explain;
mod forecaster;
mod grid;
mod letter;
mod mail;
mod measure;
pub mod model;
mod outgoing;
mod post;
mod schedule;
mod sender;
mod slots;
mod source;
mod webhook;
mod words;

pub use answer::Forecast;
pub use error::ForecastError;
pub use forecaster::{Forecaster, Request};
pub use letter::{Block, Figure, Letter, Line};
pub use mail::{MailOptions, Mailer, Security};
pub use outgoing::Outgoing;
pub use post::Post;
pub use sender::{Sender, SenderOptions};
pub use source::{Reports, Source};
pub use webhook::{Targets, Webhooks};
