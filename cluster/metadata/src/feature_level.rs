//! Feature levels, which let nodes of two versions run together. A ring uses a feature only once all of its nodes
//! support it.
//!
//! | Level | Features |
//! |---|---|
//! | 1 | groups with several replicas |
//! | 2 | generations of a site's history |
//! | 3 | erasures, site deletion, archive retention, audit records of backups |
//! | 4 | removal of a group's replica from a node that no longer hosts it |
//! | 5 | normalized page names, also in goals and rules; deduplication of imported log lines across files; event counts for revenue; undeclared properties; engagement attributed to its start time; sales attributed to the previous visit's source; site records; goal creators |
//! | 6 | alerts and mailed reports, with their outboxes |
//! | 7 | five metadata voters; placement that puts zones before load, with a lower load limit; the settings record of a site; cluster-wide records; quotas; keys that expire and are revoked with their parent key; names that are unique regardless of `www.`; changes of time zone; retention of visits with daily totals; goals that ignore trailing slashes; accounts and teams; shared links with a password; saved funnels; sources |
//!
//! All features of a level are enabled together; see
//! [`MetadataView::is_feature_level_enabled`](crate::MetadataView::is_feature_level_enabled).

/// Feature level 5, which adds site records among other features. The module documentation has the full list.
pub const LEVEL_5: u32 = 5;
/// Feature level 6, which adds alerts and mailed reports.
pub const LEVEL_6: u32 = 6;
/// The level of settings records and cluster-wide records.
pub const LEVEL_7: u32 = 7;

/// The highest feature level that this binary supports.
pub const FEATURE_LEVEL: u32 = LEVEL_7;
