//! The contract of the HTTP and gRPC APIs: the routes with their access policies, the types of requests and responses, and
//! the catalogue of metrics and dimensions.
//!
//! The server and the command line share these types, and `openapi.json`, the HTTP reference and the dashboard's
//! TypeScript types are generated from them. Doc comments in this crate are therefore user documentation. To rewrite the
//! generated files, run `RINGTAIL_UPDATE=1 cargo test -p ringtail-api-model`.
//!
//! Of the other crates it depends only on `ringtail-proto`, so that the generator builds quickly.

mod accounts;
mod alerts;
mod analyses;
mod archive;
mod catalog;
mod collect;
mod common;
mod data_api;
mod erasures;
mod events;
mod forecast;
#[cfg(test)]
mod generate;
pub mod generated_file;
mod guests;
mod holdings;
mod imported_totals;
mod imports;
mod keys;
mod overview;
mod partitions;
mod policy;
mod quotas;
mod rates;
mod records;
mod repair;
mod reports;
mod reprocess;
mod ring;
mod routes;
mod sites;
mod sources;
mod status;
mod teams;

pub use self::{
    accounts::*, alerts::*, analyses::*, archive::*, catalog::*, collect::*, common::*,
    data_api::*, erasures::*, events::*, forecast::*, guests::*, holdings::*, imported_totals::*,
    imports::*, keys::*, overview::*, partitions::*, policy::*, quotas::*, rates::*, records::*,
    repair::*, reports::*, reprocess::*, ring::*, routes::*, sites::*, sources::*, status::*,
    teams::*,
};

/// The OpenAPI document of the HTTP API.
pub const OPENAPI_JSON: &str = include_str!("../openapi.json");
