//! Recovery of a partition's archived objects.

use ringtail_archive::{Archive, ArchiveError, BuiltObject, ObjectPath, OrphanPlan};
use ringtail_proto::stored::ArchiveObject;

use super::SurvivingPartition;
use crate::BackupError;

/// The archives of the old ring: its bucket, or the local archive of each survivor.
pub struct OldArchives(pub Vec<Archive>);

impl OldArchives {
    /// Returns the number of a partition's objects that no archive has.
    ///
    /// # Errors
    /// Fails if an archive cannot be reached.
    pub async fn count_missing(
        &self,
        partition: &SurvivingPartition,
    ) -> Result<usize, BackupError> {
        let mut missing = 0;
        'objects: for object in partition.state.objects().values() {
            for archive in &self.0 {
                if archive.contains(object).await? {
                    continue 'objects;
                }
            }
            missing += 1;
        }
        Ok(missing)
    }

    /// Copies a partition's objects, and returns the number that no archive has intact. If there are any, this also
    /// copies the objects that were replaced, from which the archiver may be able to recreate them.
    ///
    /// # Errors
    /// Fails if an archive cannot be reached or the target cannot be written.
    pub async fn copy(
        &self,
        partition: &SurvivingPartition,
        target: &Archive,
    ) -> Result<usize, BackupError> {
        let mut missing = 0;
        for object in partition.state.objects().values() {
            match self.get(object).await? {
                Some(built) => target.put(&built).await?,
                None => missing += 1,
            }
        }
        if missing > 0 {
            self.copy_replaced(partition, target).await?;
        }
        Ok(missing)
    }

    async fn get(&self, object: &ArchiveObject) -> Result<Option<BuiltObject>, ArchiveError> {
        for archive in &self.0 {
            if let Some(bytes) = if_intact(archive.get(object).await)? {
                let object = object.clone();
                return Ok(Some(BuiltObject { object, bytes }));
            }
        }
        Ok(None)
    }

    async fn copy_replaced(
        &self,
        partition: &SurvivingPartition,
        target: &Archive,
    ) -> Result<(), ArchiveError> {
        let (manifest, term) = (partition.state.objects(), partition.replica.last.term);
        for archive in &self.0 {
            let replaced = OrphanPlan::find(archive, partition.group, manifest, term).await?;
            let paths = replaced.objects.iter();
            for path in paths.filter_map(|listed| ObjectPath::parse(&listed.path)) {
                if let Some((object, bytes)) = if_intact(archive.get_unreferenced(&path).await)? {
                    target.put(&BuiltObject { object, bytes }).await?;
                }
            }
        }
        Ok(())
    }
}

/// Converts the errors of a missing or damaged object to `None`.
fn if_intact<T>(result: Result<T, ArchiveError>) -> Result<Option<T>, ArchiveError> {
    match result {
        Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) => Ok(None),
        result => result.map(Some),
    }
}
