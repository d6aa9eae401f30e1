//! A group's sealed files at one moment, as the manifest and this replica see them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ringtail_archive::SealedPath;
use ringtail_partition::ArchiveManifest;
use ringtail_proto::{
    GroupId, SiteId,
    stored::{ArchiveObject, ArchiveTable},
};
use ringtail_runtime::spawn_blocking;
use ringtail_sealed::{FileRecord, FileState, SealError, SealedGroup, file_number};

use crate::{Archiver, HistoryError, Sealing, division::is_inherited};

pub(super) struct GroupFiles<'a> {
    pub(super) sealing: &'a Sealing,
    pub(super) group: GroupId,
    pub(super) rows: SealedGroup,
    pub(super) manifest: ArchiveManifest,
    pub(super) records: BTreeMap<u64, FileRecord>,
    /// The paths of the objects of which the ring has no intact copy.
    pub(super) lost: BTreeSet<Bytes>,
}

impl Archiver {
    pub(super) async fn group_files<'a>(
        &self,
        sealing: &'a Sealing,
        group: GroupId,
    ) -> Result<GroupFiles<'a>, HistoryError> {
        // The handle comes first, so that nothing is written for a replica that is removed in the meantime.
        let rows = sealing
            .store
            .sealed_group(group)
            .map_err(SealError::Store)?;
        let manifest = self.partitions.archive_manifest(group)?;
        let lost = self
            .lost_objects(group)?
            .into_iter()
            .map(|it| it.path)
            .collect();
        let mut files = GroupFiles {
            sealing,
            group,
            rows,
            manifest,
            records: BTreeMap::new(),
            lost,
        };
        files.records = files.run(|rows| Ok(rows.files()?)).await?;
        Ok(files)
    }
}

impl GroupFiles<'_> {
    /// Runs a step on the blocking pool.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        step: impl FnOnce(&SealedGroup) -> Result<T, SealError> + Send + 'static,
    ) -> Result<T, HistoryError> {
        let rows = self.rows.clone();
        Ok(spawn_blocking(move || step(&rows))
            .await
            .map_err(|_| HistoryError::Stopping)??)
    }

    pub(super) async fn adopt(&self, object: &ArchiveObject) -> Result<(), HistoryError> {
        let (object, applied) = (object.clone(), self.manifest.applied);
        self.run(move |rows| rows.adopt(&object, applied)).await
    }

    pub(super) async fn release(&self, object: &ArchiveObject) -> Result<(), HistoryError> {
        let (object, applied) = (object.clone(), self.manifest.applied);
        self.run(move |rows| rows.release(&object, applied)).await
    }

    /// Returns the sealed files of the manifest, including inherited ones.
    pub(super) fn listed(&self) -> impl Iterator<Item = &ArchiveObject> {
        let from_folder = self.manifest.objects.range(Bytes::from(SealedPath::ROOT)..);
        from_folder
            .map(|(_, object)| object)
            .take_while(|it| it.table() == ArchiveTable::Sealed)
    }

    pub(super) fn state(&self, object: &ArchiveObject) -> Option<FileState> {
        self.records.get(&file_number(object)).map(|it| it.state)
    }

    /// Returns true if the first adoption of a file is still to come.
    pub(super) fn awaits_adoption(&self, object: &ArchiveObject) -> bool {
        self.state(object) < Some(FileState::Adopted) && !self.lost.contains(&object.path)
    }

    /// Returns true if the rows of a file belong in the store, because the operator has raised the age for sealing.
    pub(super) fn is_too_recent(&self, object: &ArchiveObject) -> bool {
        self.sealing
            .policy
            .sealed_before()
            .is_some_and(|before| object.last_ms >= before.0)
    }

    /// Returns the selected files of the manifest that are inherited, or not current on this replica now.
    pub(super) async fn outdated(
        &self,
        is_selected: impl Fn(&ArchiveObject) -> bool,
    ) -> Result<Vec<ArchiveObject>, HistoryError> {
        let selected = Vec::from_iter(self.listed().filter(|it| is_selected(it)).cloned());
        let group = self.group;
        self.run(move |rows| {
            let mut outdated = Vec::new();
            for object in selected {
                if is_inherited(&object, group) || !rows.is_current(file_number(&object))? {
                    outdated.push(object);
                }
            }
            Ok(outdated)
        })
        .await
    }
}

/// Returns false if a file has no row of any of these sites.
pub(super) fn may_hold(object: &ArchiveObject, sites: &BTreeSet<SiteId>) -> bool {
    sites
        .range(SiteId(object.first_site)..)
        .next()
        .is_some_and(|site| site.0 <= object.last_site)
}
