//! Analyses: reports that follow visits and people through their events.
//!
//! Each request is an [`AnalysisScope`] with the options of one analysis. Each response is a result, the same result for
//! the comparison period, and [`AnalysisMetadata`].

mod attribution;
mod changes;
mod funnel;
mod journeys;
mod parsing;
mod retention;
mod segments;
mod tables;
mod visits;

use serde::{Deserialize, Deserializer, Serialize};

pub use self::{
    attribution::*, changes::*, funnel::*, journeys::*, retention::*, segments::*, tables::*,
    visits::*,
};
use crate::{DateRangeSpec, StatsFilter};

/// The site, period and visits of an analysis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnalysisScope {
    /// The domain of the site.
    pub site_id: String,
    /// The period.
    pub date_range: DateRangeSpec,
    /// The date to treat as today.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<String>,
    /// Filters as in reports. A visit matches if one of its events matches them all.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// `previous_period`, `year_over_year`, or two dates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compare: Option<DateRangeSpec>,
    /// The consistency token from `meta.session` of an earlier response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<String>,
    /// A generation other than the serving one. Requires an admin key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<u32>,
}

impl AnalysisScope {
    /// Creates the scope of a period without a comparison.
    #[must_use]
    pub fn new(site: &str, date_range: DateRangeSpec, filters: Vec<StatsFilter>) -> Self {
        Self {
            site_id: site.to_owned(),
            date_range,
            date: None,
            filters,
            compare: None,
            session: None,
            generation: None,
        }
    }
}

/// The period and freshness of an analysis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnalysisMetadata {
    /// The time that the numbers reflect (RFC 3339).
    pub as_of: String,
    /// Whether the replica was in contact with its partition and had applied the committed entries.
    pub is_fresh: bool,
    /// The generation of the site's history that was read.
    pub generation: u32,
    /// A consistency token to send as `session` in later requests.
    pub session: String,
    /// Late events that are accepted but not yet included.
    pub pending_late: u64,
    /// Events that were not seen, because only the first 1,000 events of a visit in one hour are listed.
    pub unlisted_events: u64,
    /// The start of the period and its exclusive end.
    #[schema(value_type = (String, String))]
    pub date_range: [String; 2],
    /// The start and exclusive end of the comparison period.
    #[schema(value_type = Option<(String, String)>)]
    pub comparison_date_range: Option<[String; 2]>,
    /// The time zone of the site.
    pub timezone: String,
    /// The time before which retention has deleted visits. People who stayed away for the whole retention
    /// count as new. Of the earlier visits, attribution knows only the campaigns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub expired_before: Option<String>,
    /// Hints for interpreting the numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// The length of a time bucket. Weeks start on Monday.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AnalysisInterval {
    /// An hour.
    Hour,
    /// A day.
    Day,
    /// A week.
    Week,
    /// A month.
    Month,
}

/// The result of an analysis for one period.
pub trait AnalysisResult: Sized {
    /// Returns the response that has this result for its main period.
    fn into_response(self, comparison: Option<Self>, meta: AnalysisMetadata) -> AnalysisResponse;
}

/// Declares the request and response types of the analyses. A row has the form
/// `Kind "name": Request(Options) -> Response(Result)`.
macro_rules! analyses {
    ($($kind:ident $name:literal: $request:ident($options:ty) -> $response:ident($result:ty))+) => {
        /// A kind of analysis.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum AnalysisKind {
            $(#[doc = concat!("`POST /api/v2/", $name, "`")] $kind,)+
        }

        impl AnalysisKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind,)+];

            /// Returns the part of the route's path after `/api/v2/`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)+ }
            }

            /// Returns the kind with this [name](Self::name).
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|kind| kind.name() == name)
            }
        }

        /// The response of any analysis. It serializes as the body of that analysis's response.
        #[derive(Clone, Debug, PartialEq, Serialize)]
        #[serde(untagged)]
        pub enum AnalysisResponse {
            $(#[doc = concat!("The response of `POST /api/v2/", $name, "`.")] $kind(Box<$response>),)+
        }

        impl AnalysisResponse {
            /// Deserializes the body of a response, which does not name its own kind.
            ///
            /// # Errors
            ///
            /// Fails if the body is not a response of this kind.
            pub fn deserialize_as<'de, D: Deserializer<'de>>(kind: AnalysisKind, body: D) -> Result<Self, D::Error> {
                match kind { $(AnalysisKind::$kind => Box::deserialize(body).map(Self::$kind),)+ }
            }

            /// Returns the period and freshness.
            #[must_use]
            pub fn meta(&self) -> &AnalysisMetadata {
                match self { $(Self::$kind(response) => &response.meta,)+ }
            }

            /// Converts the results of both periods to tables.
            #[must_use]
            pub fn tables(&self) -> Vec<AnalysisTable> {
                match self {
                    $(Self::$kind(response) => of_periods(&response.result, response.comparison.as_ref()),)+
                }
            }
        }

        /// The options of any analysis.
        #[derive(Clone, Debug, PartialEq, Serialize)]
        #[serde(untagged)]
        pub enum AnalysisOptions {
            $(#[doc = concat!("The options of `POST /api/v2/", $name, "`.")] $kind(Box<$options>),)+
        }

        impl AnalysisRequest {
            /// Parses the body of a request. The report engine validates its values.
            ///
            /// # Errors
            ///
            /// Fails if the body has a missing or unknown field, or a value of the wrong type.
            pub fn parse(kind: AnalysisKind, body: &[u8]) -> serde_json::Result<Self> {
                match kind {
                    $(AnalysisKind::$kind => {
                        let $request { scope, options } = serde_json::from_slice(body)
                            .map_err(|error| parsing::name_field::<$options>(error, body))?;
                        let options = AnalysisOptions::$kind(Box::new(options));
                        parsing::check_cell(&options, body)?;
                        Ok(Self { scope, options })
                    })+
                }
            }

            /// Returns the kind of analysis.
            #[must_use]
            pub const fn kind(&self) -> AnalysisKind {
                match self.options { $(AnalysisOptions::$kind(_) => AnalysisKind::$kind,)+ }
            }
        }

        $(
            /// A request for an analysis.
            #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
            #[derive(utoipa::ToSchema)]
            #[serde(deny_unknown_fields)]
            pub struct $request {
                /// The site, period and filters.
                #[serde(flatten)]
                pub scope: AnalysisScope,
                /// The options.
                #[serde(flatten)]
                pub options: $options,
            }

            /// The result of an analysis.
            #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
            #[derive(utoipa::ToSchema)]
            pub struct $response {
                /// The result for the period.
                #[serde(flatten)]
                pub result: $result,
                /// The result for the comparison period, if there is a separate one.
                pub comparison: Option<$result>,
                /// The period and freshness.
                pub meta: AnalysisMetadata,
            }

            impl AnalysisResult for $result {
                fn into_response(self, comparison: Option<Self>, meta: AnalysisMetadata) -> AnalysisResponse {
                    AnalysisResponse::$kind(Box::new($response { result: self, comparison, meta }))
                }
            }
        )+
    };
}

analyses! {
    Funnel "funnel": FunnelRequest(FunnelOptions) -> FunnelResponse(FunnelResult)
    FunnelSuggestion "funnel/suggestion": SuggestionRequest(SuggestionOptions) -> SuggestionResponse(SuggestedFunnel)
    Journeys "journeys": JourneysRequest(JourneysOptions) -> JourneysResponse(JourneysResult)
    Retention "retention": CohortsRequest(CohortsOptions) -> CohortsResponse(CohortsResult)
    Attribution "attribution": AttributionRequest(AttributionOptions) -> AttributionResponse(AttributionResult)
    Changes "changes": ChangesRequest(ChangesOptions) -> ChangesResponse(ChangesResult)
    Segments "segments": SegmentsRequest(SegmentsOptions) -> SegmentsResponse(SegmentsResult)
    Experiment "experiment": ExperimentRequest(ExperimentOptions) -> ExperimentResponse(ExperimentResult)
    Visits "visits": VisitsRequest(VisitsOptions) -> VisitsResponse(VisitsResult)
}

/// A request for any analysis. It serializes as the body of that analysis's route.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct AnalysisRequest {
    /// The site, period and filters.
    #[serde(flatten)]
    pub scope: AnalysisScope,
    /// The kind of analysis with its options.
    #[serde(flatten)]
    pub options: AnalysisOptions,
}
