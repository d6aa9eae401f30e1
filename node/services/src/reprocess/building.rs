//! What is derived anew at this moment, of all sites.

use std::sync::Arc;

use ringtail_metadata::{Directory, GenerationRecord, SitePast};
use ringtail_proto::SiteId;
use serde_json::{Value, json};

use super::Replicas;
use crate::ring::Survey;

/// Sites that operators are told of.
const SITES_MAX: usize = 100;

/// Sites that have a generation which is built, or is built and waits for a word.
pub(crate) struct Building(Vec<Arc<SitePast>>);

impl Building {
    pub(crate) fn of(directory: &Directory) -> Self {
        let pasts = directory.pasts().into_iter();
        let built = pasts.filter(|past| past.next.is_some() || past.successor.is_some());
        Self(built.take(SITES_MAX).collect())
    }

    pub(crate) fn sites(&self) -> Vec<SiteId> {
        self.0.iter().map(|past| past.site).collect()
    }

    /// How far each generation is, by what the nodes say of these sites.
    pub(crate) fn documents(&self, directory: &Directory, survey: &Survey) -> Vec<Value> {
        let pasts = self.0.iter();
        let documents = pasts.flat_map(|past| documents_of(past, directory, survey));
        documents.collect()
    }
}

fn documents_of(past: &SitePast, directory: &Directory, survey: &Survey) -> Vec<Value> {
    let Some(site) = directory.site(past.site) else {
        return Vec::new();
    };
    let replicas = Replicas::new(site.id, directory, survey);
    let document = |record: &GenerationRecord, why: &str, is_paused: bool| {
        let mut document = replicas.document(record.generation);
        let fields = [
            ("site", json!(site.domain.to_string())),
            ("generation", json!(record.generation)),
            ("label", json!(record.label)),
            ("why", json!(why)),
            ("is_paused", json!(is_paused)),
        ];
        document.extend(fields.map(|(name, value)| (name.to_owned(), value)));
        Value::Object(document)
    };
    let next = past.next.as_ref();
    let next = next.map(|next| document(&next.record, "rules", next.is_paused));
    let successor = past.successor.as_ref().map(|record| {
        let why = match directory.is_erasing(site.id) {
            true => "erasure",
            false => "upgrade",
        };
        document(record, why, false)
    });
    next.into_iter().chain(successor).collect()
}
