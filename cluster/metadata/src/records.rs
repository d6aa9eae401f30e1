//! Records: JSON rows that need no command of their own.

pub(crate) mod alert;
pub(crate) mod annotation;
pub(crate) mod cluster_record;
pub(crate) mod former_usage;
pub(crate) mod funnel;
pub(crate) mod import;
pub(crate) mod kinds;
pub(crate) mod mailed_report;
pub(crate) mod operations;
pub(crate) mod outbox;
pub(crate) mod quota;
pub(crate) mod rate_month;
pub(crate) mod recipients;
pub(crate) mod record;
pub(crate) mod segment;
pub(crate) mod shared_link;
pub(crate) mod source;
pub(crate) mod stored_config;
pub(crate) mod team;
