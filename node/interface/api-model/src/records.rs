//! Segments, saved funnels, annotations and shared links.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, GuestScope, StatsFilter};

/// The id and author of a stored record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RecordOrigin {
    /// The id of the record.
    pub id: u64,
    /// The key that created the record. Null if the caller uses a shared link.
    pub made_by: Option<String>,
    /// When the record was created.
    pub made_at: ApiTime,
}

/// Confirms that a record was removed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RemovedRecord {
    /// The id of the record.
    pub id: u64,
}

/// A segment to store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSegment {
    /// A name of up to 120 bytes that is unique within the site.
    pub name: String,
    /// Filters as in reports: up to 8 KiB, nested up to 24 deep.
    pub filters: Vec<StatsFilter>,
}

/// A named set of filters. A report refers to it as `["is", "segment", [ID]]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SegmentDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The name of the segment.
    pub name: String,
    /// Filters as in reports.
    pub filters: Vec<StatsFilter>,
}

/// The segments of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SegmentList {
    /// The segments, oldest first.
    pub segments: Vec<SegmentDocument>,
}

/// A funnel to save.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewFunnel {
    /// A name of up to 120 bytes that is unique within the site.
    pub name: String,
    /// 2 to 10 steps as in a funnel request, of up to 8 KiB in total.
    pub steps: Vec<StatsFilter>,
    /// The longest time from the first step to the last. Without it, all steps must be in one visit.
    pub within_seconds: Option<u64>,
    /// Allows no other events between the steps.
    #[serde(default)]
    pub consecutive: bool,
}

/// A saved funnel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The name of the funnel.
    pub name: String,
    /// The steps as in a funnel request.
    pub steps: Vec<StatsFilter>,
    /// The longest time from the first step to the last, or null if all steps must be in one visit.
    pub within_seconds: Option<u64>,
    /// Allows no other events between the steps.
    pub consecutive: bool,
}

/// The saved funnels of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelList {
    /// The funnels, oldest first.
    pub funnels: Vec<FunnelDocument>,
}

/// An annotation to store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAnnotation {
    /// A date in the site's time zone (`2026-12-21`), or an RFC 3339 time.
    pub at: String,
    /// Plain text of up to 300 bytes.
    pub text: String,
    /// An HTTP or HTTPS URL with more information.
    pub link: Option<String>,
}

/// A note on a site's timeline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnnotationDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// A date in the site's time zone, or an RFC 3339 time.
    pub at: String,
    /// Plain text.
    pub text: String,
    /// A URL with more information.
    pub link: Option<String>,
}

/// The annotations of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnnotationList {
    /// The annotations, oldest first.
    pub annotations: Vec<AnnotationDocument>,
}

/// A shared link to create.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSharedLink {
    /// A name that is unique within the site.
    pub name: String,
    /// Days until the link expires, 1 to 3,653. Without it, the link never expires.
    pub expires_days: Option<u32>,
    /// A password of 8 to 256 characters that visitors of the link must enter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// The limits of the link. Without it, their defaults apply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<GuestScope>,
}

/// A link that shows a site's dashboard without a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LinkDocument {
    /// The id and author.
    #[serde(flatten)]
    pub origin: RecordOrigin,
    /// The name of the link.
    pub name: String,
    /// When the link expires, or null if it never does.
    pub expires: Option<ApiTime>,
    /// Whether the link needs a password.
    #[serde(default)]
    pub has_password: bool,
    /// The limits of the link. A link from before feature level 16 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub scope: Option<GuestScope>,
    /// Says what a link without limits reveals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub warning: Option<String>,
    /// The link with its secret. It is returned only when the link is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub url: Option<String>,
}

/// The shared links of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LinkList {
    /// The links, oldest first.
    pub links: Vec<LinkDocument>,
}
