//! The other analytics products whose clients can use Ringtail.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A product whose ids can name a site. The serialized names are a stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Vendor {
    /// A data stream of Google Analytics 4, named by its measurement id.
    Ga4,
    /// A property of Google Analytics 4, whose number names a site in the Data API.
    Ga4Property,
    /// Segment, and RudderStack, which uses the same protocol.
    Segment,
    /// PostHog.
    Posthog,
    /// Amplitude.
    Amplitude,
    /// Mixpanel.
    Mixpanel,
    /// Snowplow.
    Snowplow,
    /// Matomo.
    Matomo,
    /// Umami.
    Umami,
}

/// The place of a secret in a vendor's protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretPlacement {
    /// The protocol has no secret.
    None,
    /// Requests carry the secret in addition to the id, so several sites can have the same secret.
    BesideId,
    /// Requests carry a single token, which is either the id or the secret.
    InsteadOfId,
}

impl Vendor {
    /// All vendors.
    pub const ALL: [Self; 9] = [
        Self::Ga4,
        Self::Ga4Property,
        Self::Segment,
        Self::Posthog,
        Self::Amplitude,
        Self::Mixpanel,
        Self::Snowplow,
        Self::Matomo,
        Self::Umami,
    ];

    /// Returns the name used in the API and in metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ga4 => "ga4",
            Self::Ga4Property => "ga4_property",
            Self::Segment => "segment",
            Self::Posthog => "posthog",
            Self::Amplitude => "amplitude",
            Self::Mixpanel => "mixpanel",
            Self::Snowplow => "snowplow",
            Self::Matomo => "matomo",
            Self::Umami => "umami",
        }
    }

    /// Returns the vendor with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|vendor| vendor.name() == name)
    }

    /// Returns true if each installation chooses its own ids, so that unrelated sites often have the same one.
    #[must_use]
    pub const fn has_local_ids(self) -> bool {
        matches!(self, Self::Matomo | Self::Snowplow)
    }

    /// Returns the place of a secret in the vendor's protocol.
    #[must_use]
    pub const fn secret_placement(self) -> SecretPlacement {
        match self {
            Self::Ga4Property | Self::Snowplow | Self::Umami => SecretPlacement::None,
            Self::Ga4 | Self::Matomo => SecretPlacement::BesideId,
            Self::Segment | Self::Posthog | Self::Amplitude | Self::Mixpanel => {
                SecretPlacement::InsteadOfId
            }
        }
    }
}

impl fmt::Display for Vendor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
