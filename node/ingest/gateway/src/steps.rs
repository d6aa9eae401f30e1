//! The steps of the pipeline, one per file. `pipeline.rs` defines their order.

pub(crate) mod acquisition;
pub(crate) mod bot;
pub(crate) mod consent;
pub(crate) mod country;
pub(crate) mod excluded_paths;
pub(crate) mod excluded_visitors;
pub(crate) mod extras;
pub(crate) mod identity;
pub(crate) mod limits;
pub(crate) mod origin;
pub(crate) mod sales;
pub(crate) mod site;
pub(crate) mod stored_drops;
pub(crate) mod url_privacy;
pub(crate) mod user_agent;
pub(crate) mod visitor;

#[cfg(test)]
pub(crate) mod fixture;
