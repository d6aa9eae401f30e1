//! The access log formats, one per file.

pub(crate) mod classic;
pub(crate) mod cloudfront;
pub(crate) mod columns;
pub(crate) mod json;
pub(crate) mod pattern;
pub(crate) mod servers;
mod trailing_fields;
