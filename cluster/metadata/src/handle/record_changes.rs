//! Operations that change a site's records from any node.

use ringtail_proto::{SettingsSchema, SiteId};
use serde_json::{Map, Value};
use tokio::time::Instant;

use crate::{
    error::MetadataError,
    handle::metadata::{Actor, Metadata},
    machine::command::MetadataCommand,
    records::{
        import::ImportRecord,
        outbox::Outbox,
        recipients::Notifier,
        record::{Record, RecordRow, SiteRecords, Stored},
        stored_config::StoredConfig,
    },
};

/// A change that was computed from a site's current records.
struct RecordChange<R> {
    rows: Vec<RecordRow>,
    /// The description for the audit log.
    summary: String,
    result: R,
}

impl Metadata {
    /// Adds a record to a site, or replaces the record with the given id and keeps its creator.
    ///
    /// # Errors
    /// Fails if the record is invalid for its kind, or with [`MetadataError::UnknownRecord`]. See also
    /// [`Self::execute`].
    pub async fn put_record<T: Record>(
        &self,
        site: SiteId,
        id: Option<u64>,
        record: T,
        by: &Actor,
        why: &str,
    ) -> Result<Stored<T>, MetadataError> {
        let made_at = self.deps.now();
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let result = match id {
                Some(id) => Stored {
                    record: record.clone(),
                    ..records.get(id)?
                },
                None => Stored {
                    id: records.next_id(),
                    made_by: by.who.clone(),
                    made_at,
                    record: record.clone(),
                },
            };
            let verb = if id.is_some() { "change" } else { "add" };
            Ok(RecordChange {
                rows: vec![result.to_row()],
                summary: audit_summary(verb, &result, site),
                result,
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Applies `change` to the newest version of a record. If another write commits first, `change` is called again
    /// with its result.
    ///
    /// # Errors
    /// See [`Self::put_record`].
    pub async fn update_record<T: Record>(
        &self,
        site: SiteId,
        id: u64,
        change: impl Fn(T) -> T,
        by: &Actor,
        why: &str,
    ) -> Result<Stored<T>, MetadataError> {
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let mut result = records.get::<T>(id)?;
            result.record = change(result.record);
            Ok(RecordChange {
                rows: vec![result.to_row()],
                summary: audit_summary("change", &result, site),
                result,
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Applies `change` to the import with the kind and source of `new`, adding `new` first if there is none, and returns
    /// its id. Only the addition is audited. In a full list, it replaces the oldest import without stored totals.
    ///
    /// # Errors
    /// See [`Self::put_record`].
    pub async fn upsert_import(
        &self,
        site: SiteId,
        new: &ImportRecord,
        change: impl Fn(&mut ImportRecord),
        by: &Actor,
    ) -> Result<u64, MetadataError> {
        let made_at = self.deps.now();
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let imports = records.all::<ImportRecord>()?;
            let known = imports
                .iter()
                .find(|it| (it.record.kind, &it.record.source) == (new.kind, &new.source));
            let mut import = known.cloned().unwrap_or_else(|| Stored {
                id: records.next_id(),
                made_by: by.who.clone(),
                made_at,
                record: new.clone(),
            });
            change(&mut import.record);
            let mut rows = vec![import.to_row()];
            if known.is_none() && imports.len() >= ImportRecord::COUNT_MAX {
                let oldest = imports
                    .iter()
                    .find(|it| it.record.kind.has_events() || it.record.is_removed);
                rows.extend(oldest.map(|it| RecordRow {
                    value: None,
                    ..it.to_row()
                }));
            }
            let summary =
                known.map_or_else(|| audit_summary("add", &import, site), |_| String::new());
            Ok(RecordChange {
                rows,
                summary,
                result: import.id,
            })
        };
        self.change_records(site, by, "", decide).await
    }

    /// Removes a record and its outbox from a site.
    ///
    /// # Errors
    /// Fails with [`MetadataError::UnknownRecord`] if the record does not exist. See also [`Self::execute`].
    pub async fn remove_record<T: Record>(
        &self,
        site: SiteId,
        id: u64,
        by: &Actor,
        why: &str,
    ) -> Result<(), MetadataError> {
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let former = records.get::<T>(id)?;
            let outbox = records.get::<Outbox>(id).map(|outbox| outbox.to_row());
            let rows = std::iter::once(former.to_row()).chain(outbox);
            Ok(RecordChange {
                rows: rows.map(|row| RecordRow { value: None, ..row }).collect(),
                summary: audit_summary("remove", &former, site),
                result: (),
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Replaces a record's outbox if both the record and the outbox are unchanged (compare-and-swap). If two nodes
    /// race, only one succeeds.
    ///
    /// # Errors
    /// Fails with [`MetadataError::RecordsChanged`] if either has changed. See also [`Self::execute`].
    pub async fn swap_outbox<T: Notifier>(
        &self,
        site: SiteId,
        owner: &Stored<T>,
        (seen, next): (&Outbox, &Outbox),
        by: &Actor,
    ) -> Result<(), MetadataError> {
        let next = Stored {
            id: owner.id,
            made_by: by.who.clone(),
            made_at: self.deps.now(),
            record: next.clone(),
        };
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let is_same_owner = records.get::<T>(owner.id).is_ok_and(|now| now == *owner);
            if !is_same_owner || records.outbox(owner.id)? != *seen {
                return Err(MetadataError::RecordsChanged { site });
            }
            Ok(RecordChange {
                rows: vec![next.to_row()],
                summary: String::new(),
                result: (),
            })
        };
        self.change_records(site, by, "", decide).await
    }

    /// Changes the settings of a site that are named in `patch`, and returns all its settings. A null value restores
    /// the default. `S` is [`SiteConfig`](ringtail_proto::SiteConfig) outside of tests.
    ///
    /// Concurrent changes of different settings are all kept. An empty patch writes nothing.
    ///
    /// # Errors
    /// [`MetadataError::InvalidField`] for an unknown name or an invalid value, and [`MetadataError::FeatureNotReady`]
    /// while a node is too old for a setting. See also [`Self::execute`].
    pub async fn patch_site_config<S: SettingsSchema>(
        &self,
        site: SiteId,
        patch: &Map<String, Value>,
        by: &Actor,
        why: &str,
    ) -> Result<S, MetadataError> {
        if patch.is_empty() {
            let view = self.view();
            view.site(site).ok_or(MetadataError::UnknownSite { site })?;
            return StoredConfig::of(&view.records(site))?.parse();
        }
        let made_at = self.deps.now();
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let mut record = StoredConfig::of(records)?;
            record.patch::<S>(patch)?;
            let result = record.validate()?;
            for (_, level) in S::LEVELS
                .iter()
                .filter(|(name, _)| patch.contains_key(*name))
            {
                self.view().check_level(*level)?;
            }
            let stored = Stored {
                id: StoredConfig::ID,
                made_by: by.who.clone(),
                made_at,
                record,
            };
            // The audit log omits the values, which may be long or secret.
            let names: Vec<&str> = patch.keys().map(String::as_str).collect();
            Ok(RecordChange {
                rows: vec![stored.to_row()],
                summary: format!("set {} of site {site}", names.join(", ")),
                result,
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Computes a change from the latest records and writes it. Retries if another change commits first.
    async fn change_records<R>(
        &self,
        site: SiteId,
        by: &Actor,
        why: &str,
        decide: impl Fn(&SiteRecords) -> Result<RecordChange<R>, MetadataError>,
    ) -> Result<R, MetadataError> {
        let deadline = Instant::now() + self.deadline;
        loop {
            self.read_barrier().await?;
            let records = self.view().records(site);
            let RecordChange {
                rows,
                summary,
                result,
            } = decide(&records)?;
            let command = MetadataCommand::WriteRecords {
                site,
                revision: records.revision,
                rows,
                summary,
            };
            match self.execute(command, by, why).await {
                Err(MetadataError::RecordsChanged { .. }) if Instant::now() < deadline => {}
                written => return written.map(|_| result),
            }
        }
    }
}

fn audit_summary<T: Record>(verb: &str, record: &Stored<T>, site: SiteId) -> String {
    let (kind, name) = (T::KIND, record.record.name());
    format!("{verb} {kind} {} {name:?} of site {site}", record.id)
}
