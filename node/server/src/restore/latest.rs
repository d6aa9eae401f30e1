//! The choice of the backup with the newest data. That need not be the last one, because a node without a majority backs
//! up its own replicas, however old they are.

use ringtail_archive::{ArchiveError, BackupManifest, BackupStore, GroupBackup};
use ringtail_backup::SURVIVOR_SUFFIX;

use crate::exit::{ExitError, ExitKind};

/// Returns the last backup that was made with a majority and all later ones, newest first. Fails if there is none.
pub(crate) async fn latest_backups(store: &BackupStore) -> Result<Vec<BackupManifest>, ExitError> {
    let mut manifests = Vec::new();
    for name in store.names().await?.iter().rev() {
        manifests.push(store.manifest(name).await?);
        if !name.ends_with(SURVIVOR_SUFFIX) {
            break;
        }
    }
    if manifests.is_empty() {
        let at = store.location().to_string();
        return Err(ArchiveError::NoBackups { at }.into());
    }
    Ok(manifests)
}

/// Returns the term, leader and index of a group's last entry, by which Raft orders logs.
pub(crate) const fn last_entry(backup: &GroupBackup) -> (u64, u64, u64) {
    (
        backup.through.term,
        backup.through.node,
        backup.through.index,
    )
}

/// Returns the first backup that is not behind another one in any group. Fails if there is none.
pub(super) fn most_complete(manifests: Vec<BackupManifest>) -> Result<BackupManifest, ExitError> {
    let is_behind = |one: &BackupManifest, other: &BackupManifest| {
        let mut pairs = one.groups.iter().zip(&other.groups);
        pairs.any(|(one, other)| last_entry(one) < last_entry(other))
    };
    let mut complete = manifests.iter();
    let complete = complete.find(|one| !manifests.iter().any(|other| is_behind(one, other)));
    complete.cloned().ok_or_else(|| {
        let names: Vec<&str> = manifests.iter().map(|manifest| &*manifest.name).collect();
        let message = format!(
            "each of the backups {} lacks data of another one; choose one with --backup",
            names.join(", ")
        );
        ExitError::new(ExitKind::Input, message)
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use ringtail_archive::{BackupPart, BackupPosition};

    use super::*;

    fn manifest((name, indexes): (&str, [u64; 2])) -> BackupManifest {
        let groups = (0..).zip(indexes).map(|(group, index)| {
            let through = BackupPosition {
                term: 1,
                node: 1,
                index,
            };
            GroupBackup {
                group,
                floor: through,
                through,
                stamp_ms: 0,
                listing: BackupPart::for_bytes(&[]),
                parts: 0,
                bytes: 0,
            }
        });
        BackupManifest {
            name: name.to_owned(),
            cluster: String::new(),
            began_ms: 0,
            finished_ms: 0,
            groups: groups.collect(),
        }
    }

    #[test]
    fn stale_survivor_does_not_hide_an_earlier_backup() {
        let chosen = |survivor| {
            let manifests = [("survivor", survivor), ("regular", [5, 5])].map(manifest);
            most_complete(manifests.into())
                .ok()
                .map(|manifest| manifest.name)
        };
        assert_eq!(chosen([5, 9]).unwrap(), "survivor");
        assert_eq!(chosen([5, 4]).unwrap(), "regular");
        assert_eq!(chosen([4, 9]), None);
    }
}
