//! Somebody is erased from a site, or a site is deleted; and how far that is.

mod job;

use std::sync::Arc;

use ringtail_analytics::Subject;
use ringtail_gateway::visitor_of_client_id;
use ringtail_membership::Vitals;
use ringtail_metadata::{
    Command, Domain, Erasure, ErasureId, ErasurePlace, ErasureStage, ErasureSubject, Metadata,
    MetadataError, Outcome, Scope, Site,
};
use ringtail_proto::ErrorKind;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::{
    access::{Access, Caller},
    admin::Time,
    error::ApiError,
    mirror::Mirroring,
    reprocess::Reprocess,
};

pub(crate) use job::{Eraser, SEARCHES_MAX, Traces, cleansed};

/// The reason that the audit log shows.
const WHY: &str = "asked through the API";

/// Erases people and deletes sites.
#[derive(Clone)]
pub struct Erasures {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) metadata: Metadata,
    pub(crate) reprocess: Reprocess,
    pub(crate) mirroring: Mirroring,
    pub(crate) vitals: Arc<Vitals>,
}

/// Who is to be erased: exactly one of both.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewErasure {
    /// The id that the client sent for the visitor, or the visitor's number as subscriptions and the archive show it.
    #[serde(default)]
    pub visitor: Option<String>,
    /// The user id that the client sent.
    #[serde(default)]
    pub user: Option<String>,
}

impl Erasures {
    /// Begins to erase somebody; who asks again while that goes on is told how far it is.
    pub async fn erase(
        &self,
        caller: &Caller,
        domain: &str,
        wanted: NewErasure,
    ) -> Result<Value, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let subject = wanted.subject(&site)?;
        self.reprocess.check_past(&site).await?;
        let site = site.id;
        self.begin(caller, Command::Erase { site, subject }).await
    }

    /// Deletes a site with all that it has. Its name is free at once.
    pub async fn delete_site(&self, caller: &Caller, domain: &str) -> Result<Value, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        // Who deletes `www.example.com` twice must not lose `example.com`.
        let is_its_name = |name: &Domain| *name.as_str() == *Domain::normalise(domain);
        if !site.domains().any(is_its_name) {
            let message = format!("there is no site {domain:?}, but {:?}", site.domain);
            return Err(ApiError::new(ErrorKind::NotFound, message));
        }
        let site = site.id;
        self.begin(caller, Command::DeleteSite { site }).await
    }

    /// How far an erasure is.
    pub async fn document(&self, caller: &Caller, id: &str) -> Result<Value, ApiError> {
        let unknown = || ApiError::new(ErrorKind::NotFound, format!("there is no erasure {id:?}"));
        let id = id.parse().map(ErasureId).map_err(|_| unknown())?;
        let erasure = self.metadata.directory().erasure(id);
        let erasure = erasure.filter(|erasure| caller.may_see(erasure));
        self.document_of(&*erasure.ok_or_else(unknown)?).await
    }

    /// All erasures that are remembered, the newest first.
    pub async fn documents(&self, caller: &Caller) -> Result<Value, ApiError> {
        let erasures = self.metadata.directory().erasures();
        let mut documents = Vec::new();
        for erasure in erasures
            .iter()
            .rev()
            .filter(|erasure| caller.may_see(erasure))
        {
            documents.push(self.document_of(erasure).await?);
        }
        Ok(json!({"erasures": documents}))
    }

    async fn begin(&self, caller: &Caller, command: Command) -> Result<Value, ApiError> {
        let begun = self.metadata.execute(command, &caller.actor(), WHY).await?;
        let Outcome::Erasure(id) = begun else {
            return Err(ApiError::internal(format!("an erasure made {begun:?}")));
        };
        let erasure = self.metadata.directory().erasure(id);
        let erasure = erasure.ok_or(MetadataError::UnknownErasure { erasure: id })?;
        self.document_of(&erasure).await
    }

    async fn document_of(&self, erasure: &Erasure) -> Result<Value, ApiError> {
        let (state, progress) = match &erasure.stage {
            ErasureStage::Asked => ("looking", json!(0.0)),
            ErasureStage::Known => ("waiting", json!(0.0)),
            ErasureStage::Building => {
                let built = self.progress(erasure).await?;
                (
                    "building",
                    built.get("progress").cloned().unwrap_or_default(),
                )
            }
            ErasureStage::Clearing => ("clearing", json!(1.0)),
            ErasureStage::Done(_) => ("done", json!(1.0)),
            ErasureStage::Refused(_) => ("refused", Value::Null),
        };
        let is_site = erasure.subject == ErasureSubject::Site;
        Ok(json!({
            "id": erasure.id.to_string(),
            "site": erasure.domain.to_string(),
            "what": match erasure.subject {
                ErasureSubject::Visitor(_) => "visitor",
                ErasureSubject::User(_) => "user",
                ErasureSubject::Site => "site",
            },
            "asked": Time(erasure.asked),
            "until": (!is_site && erasure.stage != ErasureStage::Asked).then_some(Time(erasure.until)),
            "linked_visitors": erasure.visitors.len(),
            "state": state,
            "reason": match &erasure.stage {
                ErasureStage::Refused(reason) => Some(reason),
                _ => None,
            },
            "built": progress,
            "done": match erasure.stage {
                ErasureStage::Done(at) => Some(Time(at)),
                _ => None,
            },
            "nodes": self.nodes(erasure),
            "left_to_you": self.left(),
        }))
    }

    async fn progress(&self, erasure: &Erasure) -> Result<Map<String, Value>, ApiError> {
        let site = self.metadata.directory().site(erasure.site);
        match site {
            Some(site) => self.reprocess.progress(&site, erasure.generation).await,
            None => Ok(Map::new()),
        }
    }

    /// When each node had cleared which place; null where it has not. A node whose disk has no room to clear its store says
    /// how much has to be free.
    fn nodes(&self, erasure: &Erasure) -> Vec<Value> {
        let nodes = self.metadata.directory().nodes();
        let nodes = nodes.iter().filter(|node| {
            let has_cleared = erasure.cleared.contains_key(&node.id);
            has_cleared || erasure.is_open() && node.is_member()
        });
        let nodes = nodes.map(|node| {
            let cleared = erasure.cleared.get(&node.id);
            let at = |place| cleared.and_then(|places| places.get(&place)).copied();
            let places = ErasurePlace::ALL.into_iter();
            let places = places.map(|place| (place.name().to_owned(), json!(at(place).map(Time))));
            let mut document: Map<String, Value> = places.collect();
            document.insert("node".to_owned(), json!(node.id.to_string()));
            let wanted = self.vitals.erasing_wants_bytes(node.id);
            if wanted > 0 && erasure.is_open() && !erasure.is_cleared(node.id, ErasurePlace::Store)
            {
                document.insert("waits_for_free_bytes".to_owned(), json!(wanted));
            }
            Value::Object(document)
        });
        nodes.collect()
    }

    /// Where the ring cannot reach.
    fn left(&self) -> Vec<&'static str> {
        let mut left = vec![
            "backups and copies that were made before it is done: delete them",
            "what subscribers and readers of the archive took elsewhere",
        ];
        if self.mirroring.is_on() {
            left.push(
                "the mirror's files: no query finds anything there, the bytes go with a compaction after gc_grace_seconds \
                 of its tables",
            );
        }
        left
    }
}

impl NewErasure {
    fn subject(&self, site: &Site) -> Result<ErasureSubject, ApiError> {
        let is_given = |text: &&String| !text.is_empty();
        let visitor = self.visitor.as_ref().filter(is_given);
        match (visitor, self.user.as_ref().filter(is_given)) {
            (Some(visitor), None) => {
                let named = visitor_of_client_id(site.id, site.settings.sketch_key, visitor);
                // A client may have named somebody by a number, too: then all are meant, and all but one are nobody.
                let visitors = std::iter::once(named.0).chain(numbers(visitor));
                let hashes = visitors.map(Subject::visitor_hash);
                Ok(ErasureSubject::Visitor(hashes.collect()))
            }
            (None, Some(user)) => Ok(ErasureSubject::User(Subject::user_hash(user.as_bytes()))),
            _ => Err(ApiError::invalid(
                "an erasure has either `visitor` or `user`",
            )),
        }
    }
}

/// The numbers of visitors that a text may be: the archive shows decimal ones, answers in JSON show 16 hex digits.
fn numbers(text: &str) -> impl Iterator<Item = u64> {
    let decimal = text.parse().ok();
    let hex = u64::from_str_radix(text, 16).ok();
    decimal.into_iter().chain(hex.filter(|_| text.len() == 16))
}

impl Caller {
    fn may_see(&self, erasure: &Erasure) -> bool {
        self.require(Scope::Admin, Some(erasure.site)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_visitor_is_named_by_a_number_as_it_is_shown_anywhere() {
        let check = |text: &str, expect: &[u64]| {
            assert_eq!(numbers(text).collect::<Vec<_>>(), expect, "{text}");
        };
        check("18446744073709551615", &[u64::MAX]);
        check("ffffffffffffffff", &[u64::MAX]);
        check("00000000000000ff", &[255]);
        check("0000000000000010", &[10, 16]);
        check("ff", &[]);
        check("phone of jane", &[]);
    }
}
