//! Sources: the ids and secrets by which the clients of other analytics products name a site.

use ringtail_proto::{Feature, SecretPlacement, SiteId, Vendor};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    fields::check_text,
    records::cluster_record::{ClusterRecord, ClusterRecordKey},
    view::cluster_records::ClusterRecords,
};

/// The maximum length of an id or a secret.
const TOKEN_BYTES_MAX: usize = 256;
/// The minimum length of a secret. The vendors' secrets have at least 22 characters.
const SECRET_BYTES_MIN: usize = 16;

/// A vendor's public id that names a site. Several sites can have the same id only if the vendor has
/// [local ids](Vendor::has_local_ids), or if the later site's team has proved its domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VendorSource {
    /// The site that receives the events.
    pub site: SiteId,
    /// The product that issued the id.
    pub vendor: Vendor,
    /// The id, such as `G-ABC123DEF4`.
    pub public_id: String,
    /// True if the source gets only the events that also identify its site, because another site has or had this id.
    pub is_shared: bool,
}

/// The secret of a source, which is as trusted as a write key of its site. Only its hash is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceSecret {
    site: SiteId,
    source: u64,
    hash: String,
}

impl VendorSource {
    /// The maximum number of sources of one site.
    pub const PER_SITE_MAX: usize = 50;

    /// Returns the record name. Measurement ids and UUIDs are matched regardless of case.
    fn name(vendor: Vendor, public_id: &str) -> String {
        let mut name = [vendor.name(), " ", public_id].concat();
        if matches!(vendor, Vendor::Ga4 | Vendor::Umami) {
            name.make_ascii_lowercase();
        }
        name
    }

    /// Returns the record name of a shared source.
    fn shared_name(vendor: Vendor, public_id: &str, site: SiteId) -> String {
        format!("{} {}", site.0, Self::name(vendor, public_id))
    }

    /// Checks a secret that is meant for this source.
    ///
    /// # Errors
    /// Fails if the protocol has no secret, or if the secret is too short, too long or equal to the id.
    pub fn check_secret(&self, secret: &str) -> Result<(), MetadataError> {
        check_text("secret", secret, TOKEN_BYTES_MAX)?;
        let reason = if self.vendor.secret_placement() == SecretPlacement::None {
            format!("a source of {} has no secret", self.vendor)
        } else if secret == self.public_id {
            "it equals the id, which is public".to_owned()
        } else if secret.len() < SECRET_BYTES_MIN {
            format!("it has fewer than {SECRET_BYTES_MIN} characters")
        } else {
            return Ok(());
        };
        Err(MetadataError::invalid("secret", reason))
    }
}

impl ClusterRecord for VendorSource {
    const KIND: &'static str = "source";
    /// The limits on sites and on sources per site bound the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Sources;

    fn key(&self) -> ClusterRecordKey {
        let name = if self.is_shared {
            Self::shared_name(self.vendor, &self.public_id, self.site)
        } else {
            Self::name(self.vendor, &self.public_id)
        };
        ClusterRecordKey {
            name: name.into(),
            site: Some(self.site),
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        let id = self.public_id.as_str();
        check_text("public_id", id, TOKEN_BYTES_MAX)?;
        let is_number = id.bytes().all(|byte| byte.is_ascii_digit());
        let is_measurement_id = id.split_once('-').is_some_and(|(prefix, rest)| {
            prefix.eq_ignore_ascii_case("G")
                && !rest.is_empty()
                && rest.bytes().all(|byte| byte.is_ascii_alphanumeric())
        });
        // An app sends its Firebase id, such as `1:1234567890:android:321abc456def7890`.
        let is_app_id = id.starts_with("1:") && id.split(':').count() == 4;
        let reason = match self.vendor {
            _ if id.is_empty() => "it is empty",
            // An id is stored and shown as plain text.
            _ if id.starts_with("rt_") => "it looks like a Ringtail key, which must stay secret",
            Vendor::Ga4 if !is_measurement_id && !is_app_id => {
                "it must be a measurement id, such as G-ABC123DEF4, or a Firebase app id"
            }
            Vendor::Ga4Property if !is_number => "it must be the number of the property",
            _ => return Ok(()),
        };
        Err(MetadataError::invalid("public_id", reason))
    }
}

impl SourceSecret {
    /// Creates the secret of the source that has the record id `id`.
    #[must_use]
    pub fn new(id: u64, source: &VendorSource, secret: &str) -> Self {
        Self {
            site: source.site,
            source: id,
            hash: Self::hash(source.vendor, &source.public_id, secret),
        }
    }

    /// Returns the record name. It includes the id only if requests carry both, because one Matomo token serves all
    /// sites of its user.
    fn hash(vendor: Vendor, public_id: &str, secret: &str) -> String {
        let scope = match vendor.secret_placement() {
            SecretPlacement::BesideId => VendorSource::name(vendor, public_id),
            SecretPlacement::None | SecretPlacement::InsteadOfId => vendor.name().to_owned(),
        };
        let hash = blake3::hash([&scope, "\0", secret].concat().as_bytes());
        hash.to_hex().to_string()
    }
}

impl ClusterRecord for SourceSecret {
    const KIND: &'static str = "source secret";
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Sources;
    /// The audit log would show the hash.
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: self.hash.as_str().into(),
            site: Some(self.site),
            parent: Some(self.source),
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// Lookups for the request path. They read only the indexes and parse no record.
impl ClusterRecords {
    /// Returns the record id and the site of the source that has this public id and is not shared.
    #[must_use]
    pub fn source(&self, vendor: Vendor, public_id: &str) -> Option<(u64, SiteId)> {
        let row = self.row_by_name(VendorSource::KIND, &VendorSource::name(vendor, public_id))?;
        Some((row.id, row.key.site?))
    }

    /// Returns the sites that have a shared source with this public id.
    #[must_use]
    pub fn sites_sharing(&self, vendor: Vendor, public_id: &str) -> Vec<SiteId> {
        let wanted = VendorSource::name(vendor, public_id);
        // Only the names of shared sources begin with a digit, and `:` follows `9`.
        self.sites_by_name(VendorSource::KIND, "0"..":", |name| {
            name.split_once(' ').is_some_and(|(_, name)| name == wanted)
        })
    }

    /// Returns the record id of a site's own source with this public id.
    #[must_use]
    pub fn source_of_site(&self, vendor: Vendor, public_id: &str, site: SiteId) -> Option<u64> {
        match self.source(vendor, public_id) {
            Some((source, owner)) if owner == site => Some(source),
            _ => {
                let name = VendorSource::shared_name(vendor, public_id, site);
                Some(self.row_by_name(VendorSource::KIND, &name)?.id)
            }
        }
    }

    /// Returns the site of the source with this secret. `public_id` is ignored if the secret replaces the id.
    #[must_use]
    pub fn site_by_source_secret(
        &self,
        vendor: Vendor,
        public_id: &str,
        secret: &str,
    ) -> Option<SiteId> {
        let hash = SourceSecret::hash(vendor, public_id, secret);
        self.row_by_name(SourceSecret::KIND, &hash)?.key.site
    }

    /// Returns true if the source with this record id has a secret.
    #[must_use]
    pub fn source_has_secret(&self, source: u64) -> bool {
        self.has_child(SourceSecret::KIND, source)
    }
}
