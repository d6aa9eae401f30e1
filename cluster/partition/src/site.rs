//! The site actors, and the slices of log entries that they apply.

pub(crate) mod entry;
pub(crate) mod lazy_rows;
pub(crate) mod site_actor;
pub(crate) mod site_status;
pub(crate) mod sites;
