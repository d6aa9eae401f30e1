//! The limits of shared links and public dashboards.

use ringtail_proto::StoredGuestScope;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::StatsDimension;

/// The part of a site's reports that a shared link or a public dashboard shows. Totals and their chart are always shown.
///
/// A row or filtered total is hidden if it has fewer than five visitors, and its sales if it has fewer than five buyers. Guests can filter only
/// with `is` and one value, and their periods consist of whole days or have a name. Other requests get status 403.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct GuestScope {
    /// The id of a segment to which all reports are limited. It turns `realtime` and `forecast` off.
    pub segment: Option<u64>,
    /// The published reports. The default is all except `properties` and `search_terms`.
    pub reports: Vec<GuestReport>,
    /// Hides revenue, orders and products. The conversions of goals and funnels belong to those reports.
    pub hide_sales: bool,
}

/// A report that can be published to guests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum GuestReport {
    /// Pages, titles and hosts.
    Pages,
    /// Sources, channels, referrers and campaigns.
    Sources,
    /// Countries, regions, cities and languages.
    Locations,
    /// Devices, screens, browsers and operating systems.
    Devices,
    /// New and returning visitors, and visit numbers.
    Audience,
    /// Goals and the names of events.
    Goals,
    /// Products.
    Products,
    /// Custom properties.
    Properties,
    /// The terms of the site's search.
    SearchTerms,
    /// Saved funnels, without filters or breakdowns.
    Funnels,
    /// Cohorts, without filters or breakdowns.
    Retention,
    /// Current visitors.
    Realtime,
    /// Forecasts without filters.
    Forecast,
    /// Annotations.
    Annotations,
}

impl Default for GuestScope {
    fn default() -> Self {
        use GuestReport as R;
        Self {
            segment: None,
            reports: vec![
                R::Pages,
                R::Sources,
                R::Locations,
                R::Devices,
                R::Audience,
                R::Goals,
                R::Products,
                R::Funnels,
                R::Retention,
                R::Realtime,
                R::Forecast,
                R::Annotations,
            ],
            hide_sales: false,
        }
    }
}

impl GuestScope {
    /// The size of the smallest group of people that guests see.
    pub const PEOPLE_MIN: u64 = 5;

    /// Returns true if guests may see a report.
    #[must_use]
    pub fn shows(&self, report: GuestReport) -> bool {
        self.reports.contains(&report)
            && match report {
                GuestReport::Products => !self.hide_sales,
                GuestReport::Realtime | GuestReport::Forecast => self.segment.is_none(),
                _ => true,
            }
    }

    /// Returns true if guests may group or filter by a dimension.
    #[must_use]
    pub fn shows_dimension(&self, dimension: StatsDimension) -> bool {
        use StatsDimension as D;
        self.shows(match dimension {
            D::Time
            | D::Minute
            | D::Hour
            | D::Day
            | D::Week
            | D::Month
            | D::Weekday
            | D::HourOfDay => return true,
            D::Revenue => return false,
            D::Currency => return !self.hide_sales,
            D::Page
            | D::Hostname
            | D::Title
            | D::EntryPage
            | D::ExitPage
            | D::EntryHostname
            | D::ExitHostname => GuestReport::Pages,
            D::Referrer
            | D::Source
            | D::Channel
            | D::UtmSource
            | D::UtmMedium
            | D::UtmCampaign
            | D::UtmContent
            | D::UtmTerm
            | D::FirstSource => GuestReport::Sources,
            D::Country
            | D::CountryName
            | D::Region
            | D::RegionName
            | D::City
            | D::CityName
            | D::Language => GuestReport::Locations,
            D::Browser | D::BrowserVersion | D::Os | D::OsVersion | D::Device | D::Screen => {
                GuestReport::Devices
            }
            D::VisitorType | D::VisitNumber => GuestReport::Audience,
            D::EventName | D::Goal => GuestReport::Goals,
            D::ItemId | D::ItemName | D::ItemCategory | D::ItemVariant => GuestReport::Products,
            D::PropertyName | D::Property => GuestReport::Properties,
            D::SearchTerm => GuestReport::SearchTerms,
        })
    }
}

impl From<&StoredGuestScope> for GuestScope {
    fn from(stored: &StoredGuestScope) -> Self {
        let reports = stored
            .reports
            .iter()
            .filter_map(|name| GuestReport::deserialize(json!(name)).ok());
        Self {
            segment: stored.segment,
            reports: reports.collect(),
            hide_sales: stored.hide_sales,
        }
    }
}

impl From<&GuestScope> for StoredGuestScope {
    fn from(scope: &GuestScope) -> Self {
        let mut reports = Vec::from_iter(
            scope
                .reports
                .iter()
                .filter_map(|report| String::deserialize(json!(report)).ok()),
        );
        reports.sort_unstable();
        reports.dedup();
        Self {
            segment: scope.segment,
            reports,
            hide_sales: scope.hide_sales,
        }
    }
}
