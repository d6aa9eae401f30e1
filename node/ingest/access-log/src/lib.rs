//! Parses the access logs of web servers, proxies and storage buckets.
//!
//! This crate is part of the *collect* stage: the gateway's importer turns the lines that [`LogReader`] parses into
//! events. The format is detected from the lines themselves. Each format has one file in `formats`, and [`LogPattern`]
//! parses custom formats.
//!
//! The crate does not deal with files and their compression, sites or bots.

mod addresses;
mod field;
mod formats;
mod framework_requests;
mod import_position;
mod line;
mod line_builder;
mod prefixes;
mod reader;
mod request_kind;
mod static_files;
mod text;
mod time;

pub use addresses::{is_public, without_port};
pub use formats::pattern::{LogPattern, LogPatternError};
pub use import_position::{ImportPosition, default_source, without_line_end};
pub use line::Line;
pub use reader::{LINE_BYTES_MAX, LogReader, ParseError};
pub use request_kind::RequestKind;
