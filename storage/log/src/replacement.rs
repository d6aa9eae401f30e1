//! Replacement of a damaged log by one without entries, which the node then fills from its peers.

use std::collections::BTreeMap;
use std::path::Path;

use ringtail_proto::GroupId;

use crate::active_segment::ActiveSegment;
use crate::disk::Disk;
use crate::durable_end::{EndFile, LogEnd};
use crate::error::LogError;
use crate::group_head::GroupHead;
use crate::options::LogOptions;
use crate::position::{Position, Vote};
use crate::recovery::segment_ids;
use crate::segment::SegmentId;
use crate::segment_log::KEPT_DIRECTORY;

/// Upper bounds for a node's vote and acknowledged entries in one group before its log was damaged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Promises {
    /// No vote of the node was higher.
    pub vote: Option<Vote>,
    /// No entry that the node helped to commit was later. See [`GroupLog::forgotten`](crate::GroupLog::forgotten).
    pub last: Option<Position>,
}

/// Replaces the log in a directory by one that has only these promises. The log must not be open. The old segments are
/// deleted, or moved to `kept/` like purged ones. After a crash the log is either replaced or still damaged. Blocks.
pub fn replace_log(
    disk: &dyn Disk,
    directory: &Path,
    options: &LogOptions,
    promises: &BTreeMap<GroupId, Promises>,
) -> Result<(), LogError> {
    let kept = directory.join(KEPT_DIRECTORY);
    for directory in [directory, &kept] {
        let created = disk.create_directory(directory);
        created.map_err(|error| LogError::io("create", directory, error))?;
    }
    let old = segment_ids(disk, directory)?;
    let recorded = LogEnd::read(disk, directory)?.map(|end| end.segment);
    let last = old.last().copied().max(recorded).unwrap_or(SegmentId(0));
    let heads = promises.iter().map(|(group, promises)| {
        let head = GroupHead {
            vote: promises.vote,
            forgotten: promises.last,
            ..GroupHead::default()
        };
        (*group, head)
    });
    // The skipped number keeps the log from opening until all old segments are gone.
    let new = ActiveSegment::create(disk, directory, last.next().next(), &heads.collect())?;
    for id in old {
        let path = directory.join(id.file_name());
        let retired = if options.keeps_purged {
            disk.rename(&path, &kept.join(id.file_name()))
        } else {
            disk.remove(&path)
        };
        retired.map_err(|error| LogError::io("retire", &path, error))?;
    }
    EndFile::open(disk, directory)?.record(new.durable_end())?;
    for directory in [&kept, directory] {
        let synced = disk.sync_directory(directory);
        synced.map_err(|error| LogError::io("sync", directory, error))?;
    }
    Ok(())
}
