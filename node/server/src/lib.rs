//! The node: wires every crate into one process, serves HTTP and gRPC, and speaks the command line.
//!
//! Place in the flow: the composition root. It knows every part and owns no rule of the product: collecting and
//! enriching are the gateway's, counting is analytics', reports are query's.

mod api_error;
mod certificate;
mod cli;
mod collecting;
mod config;
mod data_directory;
mod disk_watch;
mod duties;
mod erasing;
pub mod faults;
mod file_limit;
#[cfg_attr(not(feature = "forecast"), path = "forecasting/absent.rs")]
mod forecasting;
mod frontend;
mod grpc;
mod health;
mod http;
#[cfg_attr(not(feature = "mirror"), path = "mirroring/absent.rs")]
mod mirroring;
mod notify;
mod past;
mod proxy_protocol;
mod reading;
mod reloading;
mod renewing;
mod restore;
mod ring;
mod serve;
mod services;
mod settings_pusher;
mod shutdown;
#[cfg_attr(not(feature = "sql"), path = "sql/absent.rs")]
mod sql;
mod telemetry;
mod wiring;

pub use cli::run;

use ringtail_cli::exit;

type ViewAt = ringtail_partition::ViewAt<ringtail_analytics::SiteView>;
