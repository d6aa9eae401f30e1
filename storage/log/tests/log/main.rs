//! Tests of the log with injected disk faults: durable data survives, and corruption is distinguished from a torn tail.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod damage;
mod driver;
mod durability;
mod golden;
mod lost_end;
mod retention;
mod scrub;
mod support;
