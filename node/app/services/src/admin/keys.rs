//! Adds, lists and revokes API keys.

use ringtail_accounts::KeyCreator;
use ringtail_api_model::{KeyDocument, KeyListParameters, KeyPage, NewApiKey};
use ringtail_metadata::{KeyId, MetadataCommand, MetadataError, Scope, Secret};
use ringtail_proto::{ErrorKind, Feature, UnixMillis};

use super::{AUDIT_REASON, AdminService, DAY_MS, documents::describe_key, page_size};
use crate::{access::ApiCaller, error::ApiError};

/// The default number of keys in one response.
const KEYS_LISTED_DEFAULT: usize = 1_000;
const KEYS_LISTED_MAX: usize = 10_000;

impl AdminService {
    /// Adds a key. Its secret is returned only here and is not stored.
    pub async fn add_key(
        &self,
        caller: &ApiCaller,
        key: NewApiKey,
    ) -> Result<(KeyDocument, Secret), ApiError> {
        let site = match &key.site {
            Some(domain) => Some(self.access.controlled_site(caller, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        if let Some(site) = site {
            self.access.check_room_for_key(caller, site)?;
        }
        let scope = Scope::from_name(&key.scope).ok_or_else(|| {
            ApiError::invalid(format!(
                "invalid scope {:?}; expected read, write or admin",
                key.scope
            ))
        })?;
        let key = ringtail_metadata::NewKey {
            expires: key_expiry(&key, self.clock.now()),
            name: key.name,
            scope,
            site,
        };
        let (key, secret) = self
            .metadata
            .add_key(key, &caller.actor(), AUDIT_REASON)
            .await?;
        // An older node would revoke a write key together with its creator.
        let is_recorded = scope != Scope::Write || self.metadata_view.has_feature(Feature::Tenants);
        if let Some(account) = caller.account().filter(|_| is_recorded) {
            let creator = KeyCreator {
                user: account.user,
                key: key.id,
                site,
            };
            self.metadata
                .insert_cluster_record(creator, &caller.actor(), AUDIT_REASON)
                .await?;
        }
        Ok((self.key_document(&key), secret))
    }

    /// Lists one page of keys.
    pub fn keys(
        &self,
        caller: &ApiCaller,
        filter: &KeyListParameters,
    ) -> Result<KeyPage, ApiError> {
        let site = match &filter.site {
            Some(domain) => Some(self.access.controlled_site(caller, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        let count = page_size(filter.limit, KEYS_LISTED_DEFAULT, KEYS_LISTED_MAX)?;
        let after = match &filter.after {
            Some(after) => key_id(after)?,
            None => KeyId(0),
        };
        let (keys, next) = self.metadata_view.keys_after(site, after, count);
        Ok(KeyPage {
            next: next.map(|key| key.to_string()),
            keys: keys.iter().map(|key| self.key_document(key)).collect(),
        })
    }

    /// Revokes a key. A site's owner or admin key can revoke only the keys of that site.
    pub async fn revoke_key(&self, caller: &ApiCaller, id: &str) -> Result<KeyDocument, ApiError> {
        let key = key_id(id)?;
        if !caller.is_operator() {
            self.metadata.read_barrier().await?;
            let stored = self
                .metadata_view
                .key(key)
                .filter(|it| caller.require_control(it.site).is_ok());
            let stored = stored.ok_or(MetadataError::UnknownKey { key })?;
            // Revocations are exempt from the rate limit, so a repeated one must not reach the log.
            if stored.is_revoked {
                return Ok(self.key_document(&stored));
            }
        }
        self.execute(caller, MetadataCommand::RevokeKey { key })
            .await?;
        self.key(key)
    }

    fn key(&self, key: KeyId) -> Result<KeyDocument, ApiError> {
        let not_found =
            || ApiError::new(ErrorKind::NotFound, format!("key {key} no longer exists"));
        let key = self.metadata_view.key(key).ok_or_else(not_found)?;
        Ok(self.key_document(&key))
    }

    fn key_document(&self, key: &ringtail_metadata::Key) -> KeyDocument {
        let site = key.site.and_then(|site| self.metadata_view.site(site));
        describe_key(key, site.as_deref())
    }
}

fn key_id(text: &str) -> Result<KeyId, ApiError> {
    let id = text.parse().map(KeyId);
    id.map_err(|_| ApiError::invalid(format!("key id {text:?} is not a number")))
}

fn key_expiry(key: &NewApiKey, now: UnixMillis) -> Option<UnixMillis> {
    let days = key
        .expires_days
        .map(|days| now.0 + i64::from(days) * DAY_MS);
    key.expires_unix_ms.or(days).map(UnixMillis)
}
