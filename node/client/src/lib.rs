//! Sends events to Ringtail over the gRPC stream `Collector/CollectStream`.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use ringtail_client::{Client, Event};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let client = Client::builder("example.org", ["https://a.example.org:7001", "https://b.example.org:7001"])
//!     .key(std::env::var("RINGTAIL_KEY")?)
//!     .disk_queue("/var/lib/shop/events")
//!     .on_dropped(|event, cause| eprintln!("{} was dropped: {cause}", event.name))
//!     .start()?;
//! client.send(Event {
//!     name: "Signup".into(),
//!     user_id: "customer-7".into(),
//!     ..Event::default()
//! })?;
//! client.close(Duration::from_secs(10))?;
//! # Ok(())
//! # }
//! ```
//!
//! [`Client::send`] gives an event an id and a time, and adds it to a bounded queue. A background thread sends the queue
//! in batches. It retries a batch until a node acknowledges it, and the id makes each event count once. Every event is
//! then reported as [stored](ClientBuilder::on_stored) or as [dropped](ClientBuilder::on_dropped).
//!
//! The thread has its own runtime, so the client works in both synchronous and asynchronous programs. This crate knows
//! only the public protocol, and nothing of how a node works.

mod backoff;
mod builder;
mod client;
mod disk;
mod error;
mod node;
mod queue;
mod records;
mod reporter;
mod storage;
mod stream;
mod worker;

pub use builder::ClientBuilder;
pub use client::Client;
pub use error::{DropCause, FlushError, SetupError};
pub use ringtail_proto::wire::v1::{Event, Item, Revenue, Vitals};
