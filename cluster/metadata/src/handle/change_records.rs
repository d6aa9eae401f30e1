//! Changes of records, from any node.

use ringtail_proto::{SettingsSchema, SiteId};
use serde_json::{Map, Value};
use tokio::time::Instant;

use crate::{
    error::MetadataError,
    handle::metadata::{Actor, Metadata},
    machine::command::Command,
    records::{
        outbox::Outbox,
        recipients::Sending,
        record::{Record, RecordRow, Recorded, SiteRecords},
        stored_config::StoredConfig,
    },
};

/// What a decision over a site's records comes to.
struct Decided<R> {
    rows: Vec<RecordRow>,
    /// For the audit log.
    what: String,
    result: R,
}

impl Metadata {
    /// Adds a record to a site, or replaces the one of this id, which keeps its maker.
    ///
    /// # Errors
    /// Why it breaks the rules of its kind; [`MetadataError::UnknownRecord`]; else see [`Self::execute`].
    pub async fn put_record<T: Record>(
        &self,
        site: SiteId,
        id: Option<u64>,
        record: T,
        by: &Actor,
        why: &str,
    ) -> Result<Recorded<T>, MetadataError> {
        let made_at = self.seams.now();
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let result = match id {
                Some(id) => Recorded {
                    record: record.clone(),
                    ..records.get(id)?
                },
                None => Recorded {
                    id: records.next_id(),
                    made_by: by.who.clone(),
                    made_at,
                    record: record.clone(),
                },
            };
            let verb = if id.is_some() { "change" } else { "add" };
            Ok(Decided {
                rows: vec![result.to_row()],
                what: what(verb, &result, site),
                result,
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Removes a record of a site, with its outbox.
    ///
    /// # Errors
    /// [`MetadataError::UnknownRecord`]; else see [`Self::execute`].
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
            Ok(Decided {
                rows: rows.map(|row| RecordRow { value: None, ..row }).collect(),
                what: what("remove", &former, site),
                result: (),
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Replaces the outbox of a record, if both are still as they were seen: of two nodes that try, one succeeds.
    ///
    /// # Errors
    /// [`MetadataError::RecordsChanged`] when they are not; else see [`Self::execute`].
    pub async fn swap_outbox<T: Sending>(
        &self,
        site: SiteId,
        owner: &Recorded<T>,
        (seen, next): (&Outbox, &Outbox),
        by: &Actor,
    ) -> Result<(), MetadataError> {
        let next = Recorded {
            id: owner.id,
            made_by: by.who.clone(),
            made_at: self.seams.now(),
            record: next.clone(),
        };
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let is_same_owner = records.get::<T>(owner.id).is_ok_and(|now| now == *owner);
            if !is_same_owner || records.outbox(owner.id)? != *seen {
                return Err(MetadataError::RecordsChanged { site });
            }
            Ok(Decided {
                rows: vec![next.to_row()],
                what: String::new(),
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
            let directory = self.directory();
            directory
                .site(site)
                .ok_or(MetadataError::UnknownSite { site })?;
            return StoredConfig::of(&directory.records(site))?.parse();
        }
        let made_at = self.seams.now();
        let decide = |records: &SiteRecords| -> Result<_, MetadataError> {
            let mut record = StoredConfig::of(records)?;
            record.patch::<S>(patch)?;
            let result = record.validate()?;
            for (_, level) in S::LEVELS
                .iter()
                .filter(|(name, _)| patch.contains_key(*name))
            {
                self.directory().check_known_everywhere(*level)?;
            }
            let stored = Recorded {
                id: StoredConfig::ID,
                made_by: by.who.clone(),
                made_at,
                record,
            };
            // The audit log omits the values, which may be long or secret.
            let names: Vec<&str> = patch.keys().map(String::as_str).collect();
            Ok(Decided {
                rows: vec![stored.to_row()],
                what: format!("set {} of site {site}", names.join(", ")),
                result,
            })
        };
        self.change_records(site, by, why, decide).await
    }

    /// Decides over the newest records, and again whenever another change comes first.
    async fn change_records<R>(
        &self,
        site: SiteId,
        by: &Actor,
        why: &str,
        decide: impl Fn(&SiteRecords) -> Result<Decided<R>, MetadataError>,
    ) -> Result<R, MetadataError> {
        let deadline = Instant::now() + self.deadline;
        loop {
            self.read_barrier().await?;
            let records = self.directory().records(site);
            let Decided { rows, what, result } = decide(&records)?;
            let command = Command::WriteRecords {
                site,
                revision: records.revision,
                rows,
                what,
            };
            match self.execute(command, by, why).await {
                Err(MetadataError::RecordsChanged { .. }) if Instant::now() < deadline => {}
                written => return written.map(|_| result),
            }
        }
    }
}

fn what<T: Record>(verb: &str, record: &Recorded<T>, site: SiteId) -> String {
    let (kind, name) = (T::KIND, record.record.name());
    format!("{verb} {kind} {} {name:?} of site {site}", record.id)
}
