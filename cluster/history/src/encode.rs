//! Conversion of log entries into archive objects.

use std::collections::BTreeMap;

use ringtail_archive::{ArchiveBuilder, ArchiveError, BuiltObject, EntryHead};
use ringtail_partition::ArchivableEntry;
use ringtail_proto::{GroupId, LogIndex, Verdict, stored::partition_entry::Body};

/// The verdicts of slices in which at least one event has a verdict other than `Accepted`.
type Verdicts = BTreeMap<(LogIndex, u32), Vec<u8>>;

/// Builds the objects for a group's entries. Equal entries with equal verdicts give equal objects.
pub(crate) fn build(
    group: GroupId,
    entries: &[ArchivableEntry],
    verdicts: &Verdicts,
) -> Result<Vec<BuiltObject>, ArchiveError> {
    let mut builder = ArchiveBuilder::new(group);
    for entry in entries {
        add(&mut builder, verdicts, entry)?;
    }
    builder.finish()
}

fn add(
    builder: &mut ArchiveBuilder,
    verdicts: &Verdicts,
    entry: &ArchivableEntry,
) -> Result<(), ArchiveError> {
    let head = EntryHead {
        index: entry.index,
        leader_time: entry.leader_time,
        version: entry.version,
    };
    match &entry.body {
        Body::Events(batch) => {
            for (slice, events) in (0..).zip(&batch.sites) {
                let codes = codes(verdicts, entry.index, slice, events.events.len());
                builder.events(head, slice, batch, events, &codes)?;
            }
        }
        Body::Site(command) => builder.command(head, command)?,
        Body::Archive(_)
        | Body::Generation(_)
        | Body::Mirrored(_)
        | Body::TimeReset(_)
        | Body::Split(_) => {}
    }
    Ok(())
}

/// Returns the verdict codes of a slice. If none are recorded, all its events were accepted.
fn codes(verdicts: &Verdicts, index: LogIndex, slice: u32, events: usize) -> Vec<u8> {
    // The slices of a deleted site are emptied, but their verdicts are still recorded.
    let recorded = verdicts.get(&(index, slice)).filter(|_| events > 0);
    recorded.map_or_else(|| vec![Verdict::Accepted.code(); events], Clone::clone)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_emptied_slice_of_a_deleted_site_has_no_verdicts() {
        let duplicate = vec![Verdict::Duplicate.code()];
        let verdicts = Verdicts::from([((LogIndex(14), 0), duplicate.clone())]);
        assert_eq!(codes(&verdicts, LogIndex(14), 0, 1), duplicate);
        assert!(codes(&verdicts, LogIndex(14), 0, 0).is_empty());
    }
}
