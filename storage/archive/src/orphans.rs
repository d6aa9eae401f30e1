//! Objects that nobody names: of seals that were void, of replaced objects, of uploads whose proposer went away.

use std::{collections::BTreeMap, fmt};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_proto::{GroupId, stored::ArchiveObject};
use ringtail_runtime::boxed;

use crate::{
    archive::{Archive, ListedObject},
    error::ArchiveError,
    object_path::ObjectPath,
    table::Table,
};

/// What may be deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrphanPlan {
    /// By path.
    pub objects: Vec<ListedObject>,
    /// Objects of later terms that are not named either: they may be yet.
    pub undecided: usize,
}

impl OrphanPlan {
    /// Lists a group's objects that its manifest does not name and that were prepared in a term up to this one.
    ///
    /// The manifest must have all that was decided in these terms: then what it does not name never will be named. What
    /// is not named as we name objects is left alone.
    ///
    /// # Errors
    /// When the store cannot list.
    #[boxed]
    pub async fn find(
        archive: &Archive,
        group: GroupId,
        manifest: &BTreeMap<Bytes, ArchiveObject>,
        decided_term: u64,
    ) -> Result<Self, ArchiveError> {
        let mut plan = Self::default();
        for table in Table::ALL {
            let folder = format!("v1/table={table}/group={group}");
            let mut listed = std::pin::pin!(archive.list(&folder));
            while let Some(object) = listed.try_next().await? {
                let path = ObjectPath::parse(&object.path);
                let Some(path) = path.filter(|_| !manifest.contains_key(object.path.as_bytes()))
                else {
                    continue;
                };
                match path.term <= decided_term {
                    true => plan.objects.push(object),
                    false => plan.undecided += 1,
                }
            }
        }
        // An empty place has no objects, but that is not what was asked.
        archive.check_place().await?;
        plan.objects.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(plan)
    }
}

impl fmt::Display for OrphanPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes: u64 = self.objects.iter().map(|object| object.bytes).sum();
        let count = self.objects.len();
        write!(formatter, "delete {count} objects of {bytes} bytes")?;
        for object in &self.objects {
            write!(formatter, "\n  {}", object.path)?;
        }
        Ok(())
    }
}
