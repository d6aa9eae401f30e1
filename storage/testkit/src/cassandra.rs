//! A real Apache Cassandra 5 on loopback, started from its Maven packages.
//!
//! This is the only way the repository starts Cassandra: `cargo xtask cassandra` runs this crate's binary, and the
//! store's tests and the chaos tests use the library. The crate is not part of the product.
//!
//! It uses CQL only to check that a node responds. Reading and writing data is up to the callers.

mod configuration;
mod jars;
mod node;
mod ring;

pub use node::CassandraNode;
pub use ring::{LocalCassandra, LocalCassandraOptions};

/// The Cassandra version that is started; the latest 5.0 release at the time of writing.
pub const VERSION: &str = "5.0.9";
