//! Sources: the ids by which the clients of other analytics products name a site.

use serde::{Deserialize, Serialize};

use crate::RecordOrigin;

/// The product that issued the id of a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SourceVendor {
    /// Google Analytics 4. The id is the measurement id, and the secret is an API secret.
    Ga4,
    /// Google's Data API. The id is the number of the property. There is no secret.
    Ga4Property,
    /// Segment or RudderStack. The id is the write key of browsers or apps, and the secret is one that only servers use.
    Segment,
    /// PostHog. The id is the project token, and the secret is a token that only servers use.
    Posthog,
    /// Amplitude. The id is the API key, and the secret is an API key that only servers use.
    Amplitude,
    /// Mixpanel. The id is the project token, and the secret is the project secret.
    Mixpanel,
    /// Snowplow. The id is the app id. There is no secret.
    Snowplow,
    /// Matomo. The id is `idsite`, and the secret is `token_auth`.
    Matomo,
    /// Umami. The id is the website id. There is no secret.
    Umami,
}

/// A source to add. Spaces around the id and the secret are removed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSource {
    /// The product that issued the id.
    pub vendor: SourceVendor,
    /// The id that clients send, of up to 256 bytes.
    pub public_id: String,
    /// A secret of 16 to 256 bytes. Events that carry it are trusted like those with a write key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// A change of a source's secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SourcePatch {
    /// The new secret, or null to remove it.
    // With `deserialize_with`, serde requires the field, so that `{}` cannot remove a secret.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schema(required)]
    pub secret: Option<String>,
}

/// An id of another analytics product that names a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SourceDocument {
    /// The id and author of the record.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The product that issued the id.
    pub vendor: SourceVendor,
    /// The id that clients send.
    pub public_id: String,
    /// Whether another site has or had this Matomo or Snowplow id, so that an event needs a URL on this site, the source's
    /// secret or the site's write key. Other events never go to another team.
    pub is_shared: bool,
    /// Whether the source has a secret. The secret itself is not stored.
    pub has_secret: bool,
    /// The settings that point the vendor's clients at this server.
    pub instructions: Vec<SourceInstruction>,
}

/// Example code that points one client at this server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SourceInstruction {
    /// The name of the client, such as `posthog-js`.
    pub client: String,
    /// The code. `SECRET` stands for the source's secret or a write key, and `READ_KEY` for a read key.
    pub code: String,
}

/// The sources of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SourceList {
    /// The sources, oldest first.
    pub sources: Vec<SourceDocument>,
}
