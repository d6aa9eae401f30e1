//! The rules for writes of cluster records.

use crate::{
    error::MetadataError,
    machine::{
        command::CommandOutcome,
        decision::{Change, CommandRules, Decision, is_at_limit},
    },
    records::cluster_record::{ClusterRecordWrite, ClusterRow},
    view::cluster_records::Owner,
};

impl CommandRules<'_> {
    pub(crate) fn write_cluster_record(
        &self,
        kind: &str,
        write: ClusterRecordWrite,
    ) -> Result<Decision, MetadataError> {
        self.cluster()?;
        let records = self.view.cluster_records();
        let (id, changes) = match write {
            ClusterRecordWrite::Insert {
                key,
                count_max,
                value,
            } => {
                let id = records.last_id() + 1;
                let row = ClusterRow {
                    id,
                    kind: kind.into(),
                    version: 1,
                    key,
                    value,
                };
                self.check_new_row(&row, count_max)?;
                (
                    id,
                    vec![Change::LastClusterRecord(id), Change::ClusterRecord(row)],
                )
            }
            ClusterRecordWrite::Update {
                id,
                version,
                key,
                value,
            } => {
                let stored = records.row(kind, id)?;
                if stored.version != version {
                    let kind = kind.to_owned();
                    return Err(MetadataError::ClusterRecordChanged { kind, id });
                }
                if (key.site, key.parent) != (stored.key.site, stored.key.parent) {
                    return Err(MetadataError::invalid(
                        kind,
                        "its site and its parent cannot change",
                    ));
                }
                let row = ClusterRow {
                    id,
                    kind: kind.into(),
                    version: version + 1,
                    key,
                    value,
                };
                self.check_unique_name(&row)?;
                (id, vec![Change::ClusterRecord(row)])
            }
            ClusterRecordWrite::Remove { id } => {
                records.row(kind, id)?;
                let mut changes = self.remove_descendants(Owner::Record(id));
                changes.push(Change::RemoveClusterRecord(id));
                (id, changes)
            }
        };
        Ok(Decision {
            outcome: CommandOutcome::ClusterRecord(id),
            changes,
        })
    }

    /// Returns the changes that remove all cluster records of a site or of another record.
    pub(crate) fn remove_descendants(&self, owner: Owner) -> Vec<Change> {
        let ids = self.view.cluster_records().descendants(owner);
        ids.into_iter().map(Change::RemoveClusterRecord).collect()
    }

    fn check_new_row(&self, row: &ClusterRow, max: u32) -> Result<(), MetadataError> {
        let records = self.view.cluster_records();
        self.check_unique_name(row)?;
        if let Some(site) = row.key.site {
            self.site(site)?;
        }
        if let Some(id) = row.key.parent.filter(|id| !records.contains(*id)) {
            let kind = "parent record".to_owned();
            return Err(MetadataError::UnknownRecord { kind, id });
        }
        if is_at_limit(records.count(&row.kind), max) {
            let kind = row.kind.to_string();
            return Err(MetadataError::TooManyClusterRecords { kind, max });
        }
        Ok(())
    }

    fn check_unique_name(&self, row: &ClusterRow) -> Result<(), MetadataError> {
        match self
            .view
            .cluster_records()
            .row_by_name(&row.kind, &row.key.name)
        {
            Some(other) if other.id != row.id => Err(MetadataError::RecordExists {
                kind: row.kind.to_string(),
                id: other.id,
            }),
            _ => Ok(()),
        }
    }
}
