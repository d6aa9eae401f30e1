//! The imported part of the schema of GA4's `events_*` tables in BigQuery. Every record can be null.

use serde::Deserialize;

use super::values::{JsonItem, Scalar};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Ga4Row<'a> {
    #[serde(borrow)]
    pub(super) event_name: Scalar<'a>,
    pub(super) event_timestamp: Scalar<'a>,
    pub(super) batch_event_index: Scalar<'a>,
    pub(super) event_params: Option<Vec<Parameter<'a>>>,
    pub(super) user_id: Scalar<'a>,
    pub(super) user_pseudo_id: Scalar<'a>,
    pub(super) device: Option<Device<'a>>,
    pub(super) geo: Option<Location<'a>>,
    pub(super) traffic_source: Option<CampaignFields<'a>>,
    pub(super) collected_traffic_source: Option<CampaignFields<'a>>,
    pub(super) session_traffic_source_last_click: Option<SessionSource<'a>>,
    pub(super) ecommerce: Option<Ecommerce<'a>>,
    pub(super) items: Option<Vec<JsonItem<'a>>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Parameter<'a> {
    #[serde(borrow)]
    pub(super) key: Scalar<'a>,
    pub(super) value: Option<ParameterValue<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ParameterValue<'a> {
    #[serde(borrow)]
    pub(super) string_value: Scalar<'a>,
    pub(super) int_value: Scalar<'a>,
    pub(super) float_value: Scalar<'a>,
    pub(super) double_value: Scalar<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Device<'a> {
    #[serde(borrow)]
    pub(super) category: Scalar<'a>,
    pub(super) operating_system: Scalar<'a>,
    pub(super) operating_system_version: Scalar<'a>,
    pub(super) language: Scalar<'a>,
    pub(super) web_info: Option<WebInfo<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct WebInfo<'a> {
    #[serde(borrow)]
    pub(super) browser: Scalar<'a>,
    pub(super) browser_version: Scalar<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Location<'a> {
    #[serde(borrow)]
    pub(super) country: Scalar<'a>,
    pub(super) region: Scalar<'a>,
    pub(super) city: Scalar<'a>,
}

/// A campaign. The three records that hold one name its fields differently.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CampaignFields<'a> {
    #[serde(borrow)]
    #[serde(alias = "manual_source")]
    pub(super) source: Scalar<'a>,
    #[serde(alias = "manual_medium")]
    pub(super) medium: Scalar<'a>,
    #[serde(alias = "manual_campaign_name", alias = "campaign_name")]
    pub(super) name: Scalar<'a>,
    #[serde(alias = "manual_content")]
    pub(super) content: Scalar<'a>,
    #[serde(alias = "manual_term")]
    pub(super) term: Scalar<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SessionSource<'a> {
    #[serde(borrow)]
    pub(super) manual_campaign: Option<CampaignFields<'a>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Ecommerce<'a> {
    #[serde(borrow)]
    pub(super) transaction_id: Scalar<'a>,
    pub(super) purchase_revenue: Scalar<'a>,
    pub(super) purchase_revenue_in_usd: Scalar<'a>,
    pub(super) refund_value: Scalar<'a>,
    pub(super) refund_value_in_usd: Scalar<'a>,
}
