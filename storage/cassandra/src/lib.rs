//! The checkpoint mirror in ScyllaDB or Apache Cassandra: one table that holds a single version of each row.
//!
//! Each write uses the log index up to which it is complete as its write timestamp. The newest write therefore wins
//! regardless of sender and order, and no read is needed first. Normal operation creates no tombstones: a removed row
//! is written with an empty value.
//!
//! A site's hot state (its site row and open visits) is written in one batch, after the hours that it depends on.
//! Readers use the reverse order, so hours may be newer than the site row, but never older.

mod cells;
mod error;
mod link;
mod options;
mod reader;
mod replicas;
mod row_location;
mod schema;
mod session;
mod statements;
mod table;
mod writer;

pub use error::MirrorError;
pub use link::{Mirror, MirrorState};
pub use options::{CassandraOptions, Replication};
pub use reader::{MirrorReader, MirroredRow};
pub use schema::{SCHEMA_VERSION, init};
pub use writer::{MirrorWriter, SiteWrite};
