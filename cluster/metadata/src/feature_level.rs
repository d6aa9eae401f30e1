//! Feature levels: what a ring uses once all of its nodes know it, so that nodes of two versions run together.
//!
//! | level | brings |
//! |---|---|
//! | 1 | groups with several replicas |
//! | 2 | generations of a site's history |
//! | 3 | erasures, sites that can be deleted, days of the archive, notes of backups |
//! | 4 | groups that leave a node and are forgotten there |
//! | 5 | pages in one readable spelling, for goals and rules, too; lines of logs that are known in whichever file they come; money with the number of its events; properties that nobody declared; engagement from when it began; sales that keep the source of the visit before; records of sites, and who made a goal |
//! | 6 | alerts and mailed reports, with their outboxes |
//! | 7 | the settings record of a site; cluster-wide records |
//!
//! The parts of a level are not told apart: [`MetadataView::is_known_everywhere`](crate::Directory::is_known_everywhere) is
//! asked for the level.

/// Feature level 5, which adds site records among other features. The module documentation has the full list.
pub const LEVEL_5: u32 = 5;
/// Feature level 6, which adds alerts and mailed reports.
pub const LEVEL_6: u32 = 6;
/// The level of settings records and cluster-wide records.
pub const LEVEL_7: u32 = 7;

/// The highest feature level that this binary supports.
pub const FEATURE_LEVEL: u32 = LEVEL_7;
