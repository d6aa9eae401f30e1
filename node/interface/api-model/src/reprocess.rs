//! Rebuilding the history of a site under new rules.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, MetricCell, TextId};

/// A generation to build.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NewReprocess {
    /// The text of a rule file. Without it, the rules of the serving generation are used.
    pub rules: Option<String>,
    /// The date in the site's time zone, or the RFC 3339 time, from which event rules apply.
    pub from: Option<String>,
    /// A name for the rules.
    pub label: String,
}

/// An action on the generations of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReprocessStep {
    /// Pauses the build.
    Pause,
    /// Resumes the build.
    Resume,
    /// Deletes the next generation.
    Cancel,
    /// Serves the next generation, once all replicas have built it.
    Switch,
    /// Serves the previous generation again.
    Undo,
    /// Deletes the previous generation.
    Accept,
}

/// The generations of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GenerationsDocument {
    /// The domain of the site.
    pub site: String,
    /// The generation that reports read.
    pub serving: GenerationDocument,
    /// The previous generation, until it is deleted.
    pub former: Option<GenerationDocument>,
    /// The generation that is being built or awaits a switch.
    pub next: Option<NextGenerationDocument>,
}

/// One version of a site's history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GenerationDocument {
    /// The number of the generation.
    pub generation: u32,
    /// The name of its rules.
    pub label: String,
    /// The size of its rules. Absent if the site was never reprocessed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rules_bytes: Option<usize>,
    /// When it was created. Absent if the site was never reprocessed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub created: Option<ApiTime>,
}

/// A generation that is not served yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NextGenerationDocument {
    /// The generation.
    #[serde(flatten)]
    pub generation: GenerationDocument,
    /// Whether the build is paused.
    pub is_paused: bool,
    /// The progress of the build.
    #[serde(flatten)]
    pub build: BuildDocument,
}

/// The progress of building a generation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct BuildDocument {
    /// Whether all replicas have built it.
    pub is_complete: bool,
    /// The progress of the slowest replica, 0 to 1.
    pub progress: f64,
    /// The events that the fastest replica has processed.
    pub events: u64,
    /// The progress of each replica.
    pub replicas: Vec<ReplicaBuildDocument>,
}

/// The progress of one replica.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ReplicaBuildDocument {
    /// The id of the node.
    pub node: TextId,
    /// Whether the replica has built the generation.
    pub is_complete: bool,
    /// The progress, 0 to 1.
    pub progress: f64,
    /// The events processed so far.
    pub events: Option<u64>,
    /// Why the progress is unknown.
    pub error: Option<String>,
}

/// The reason for building a generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BuildReason {
    /// An administrator changed the rules.
    Rules,
    /// A visitor or user is being erased.
    Erasure,
    /// An upgrade requires a backfill.
    Upgrade,
}

/// A generation that is being built or awaits a switch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ActiveBuildDocument {
    /// The domain of the site.
    pub site: String,
    /// The number of the generation.
    pub generation: u32,
    /// The name of its rules.
    pub label: String,
    /// The reason for the build.
    pub why: BuildReason,
    /// Whether the build is paused.
    pub is_paused: bool,
    /// The progress of the build.
    #[serde(flatten)]
    pub build: BuildDocument,
}

/// Selects the numbers to compare.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct DiffParameters {
    /// A named period as in `date_range`, or two comma-separated dates. The default is `all`.
    pub range: Option<String>,
    /// Comma-separated dimensions. Without it, totals are compared.
    pub by: Option<String>,
}

/// The metrics of two generations side by side.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DiffDocument {
    /// The number of the first generation.
    pub before: u32,
    /// The number of the second generation.
    pub after: u32,
    /// The names of the dimensions.
    pub dimensions: Vec<String>,
    /// The names of the metrics.
    pub metrics: Vec<String>,
    /// The rows of both generations.
    pub rows: Vec<DiffRow>,
    /// Dropped events that were not stored since the nodes started, and that no generation can count.
    #[serde(default)]
    pub drops_not_kept: u64,
}

/// One row in two generations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DiffRow {
    /// The values of the dimensions.
    pub dimensions: Vec<String>,
    /// The metrics in the first generation, or null if it lacks the row.
    pub before: Option<Vec<Option<MetricCell>>>,
    /// The metrics in the second generation, or null if it lacks the row.
    pub after: Option<Vec<Option<MetricCell>>>,
    /// Whether the metrics differ.
    pub is_changed: bool,
}
