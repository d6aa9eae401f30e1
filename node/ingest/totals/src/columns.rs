//! The column names of each product's exports.

use ringtail_analytics::Dimension;

/// The product that made an export. The numbers are stored in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportProduct {
    /// Plausible Analytics.
    Plausible = 0,
    /// Google Analytics 4.
    Ga4 = 1,
}

/// The meaning of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ColumnRole {
    Date,
    /// The number of days since the table's start date.
    NthDay,
    Value(Dimension),
    /// A source and a medium, as in `google / cpc`.
    SourceAndMedium,
    /// A dimension of visits that is not imported.
    VisitDetail,
    /// A dimension of events that is not imported.
    EventDetail,
    Number(NumberColumn),
    Unknown,
}

/// A column with a metric. Durations are in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberColumn {
    Visitors,
    /// Used for the visitors if a table does not have all users.
    ActiveUsers,
    Visits,
    Pageviews,
    Events,
    EngagedVisits,
    Bounces,
    TotalDuration,
    ScrollDepth,
    ScrollVisits,
    TimeOnPage,
    TimeOnPageVisits,
    BouncePercent,
    BounceRate,
    EngagementRate,
    MeanDuration,
    ViewsPerVisit,
}

impl NumberColumn {
    /// Returns true for the rates and means per visit.
    pub(crate) const fn is_mean(self) -> bool {
        matches!(
            self,
            Self::BouncePercent
                | Self::BounceRate
                | Self::EngagementRate
                | Self::MeanDuration
                | Self::ViewsPerVisit
        )
    }
}

impl ExportProduct {
    /// Returns the meaning of the column with this [key](ringtail_table::column_key).
    pub(crate) fn role(self, key: &str) -> ColumnRole {
        match (self, key) {
            (_, "date") => ColumnRole::Date,
            (_, "hostname") => ColumnRole::Value(Dimension::Hostname),
            (_, "country") => ColumnRole::Value(Dimension::Country),
            (_, "browser") => ColumnRole::Value(Dimension::Browser),
            (_, "operatingsystem") => ColumnRole::Value(Dimension::Os),
            (Self::Plausible, _) => plausible_role(key),
            (Self::Ga4, _) => ga4_role(key),
        }
    }

    /// Explains how to get an export that can be imported.
    pub(crate) const fn advice(self) -> &'static str {
        match self {
            Self::Plausible => {
                "for daily tables, use the export under Imports & Exports in Plausible's site settings"
            }
            Self::Ga4 => {
                "for daily tables, export a GA4 exploration in English, with Date as a row and metrics such as Total users, Sessions and Views"
            }
        }
    }
}

fn plausible_role(key: &str) -> ColumnRole {
    use ColumnRole::{Number, Value};
    match key {
        "source" => Value(Dimension::Source),
        "channel" => Value(Dimension::Channel),
        "referrer" => Value(Dimension::Referrer),
        "utmsource" => Value(Dimension::UtmSource),
        "utmmedium" => Value(Dimension::UtmMedium),
        "utmcampaign" => Value(Dimension::UtmCampaign),
        "utmcontent" => Value(Dimension::UtmContent),
        "utmterm" => Value(Dimension::UtmTerm),
        "page" => Value(Dimension::Page),
        "entrypage" => Value(Dimension::EntryPage),
        "exitpage" => Value(Dimension::ExitPage),
        "region" => Value(Dimension::Region),
        "device" => Value(Dimension::Device),
        "browserversion" => Value(Dimension::BrowserVersion),
        "operatingsystemversion" => Value(Dimension::OsVersion),
        "name" => Value(Dimension::EventName),
        // Cities are GeoNames ids, while reports use names.
        "city" => ColumnRole::VisitDetail,
        "linkurl" | "path" | "property" | "value" => ColumnRole::EventDetail,
        "visitors" => Number(NumberColumn::Visitors),
        "visits" | "entrances" | "exits" => Number(NumberColumn::Visits),
        "pageviews" => Number(NumberColumn::Pageviews),
        "events" => Number(NumberColumn::Events),
        "bounces" => Number(NumberColumn::Bounces),
        "visitduration" => Number(NumberColumn::TotalDuration),
        "totalscrolldepth" => Number(NumberColumn::ScrollDepth),
        "totalscrolldepthvisits" => Number(NumberColumn::ScrollVisits),
        "totaltimeonpage" => Number(NumberColumn::TimeOnPage),
        "totaltimeonpagevisits" => Number(NumberColumn::TimeOnPageVisits),
        "bouncerate" => Number(NumberColumn::BouncePercent),
        "viewspervisit" => Number(NumberColumn::ViewsPerVisit),
        _ => ColumnRole::Unknown,
    }
}

fn ga4_role(key: &str) -> ColumnRole {
    use ColumnRole::{Number, Value};
    match key {
        "nthday" => ColumnRole::NthDay,
        "sessionsource" => Value(Dimension::Source),
        "sessionsourcemedium" => ColumnRole::SourceAndMedium,
        "sessiondefaultchannelgroup"
        | "sessiondefaultchannelgrouping"
        | "sessionprimarychannelgroup"
        | "sessionprimarychannelgroupdefaultchannelgroup" => Value(Dimension::Channel),
        "sessionmedium" => Value(Dimension::UtmMedium),
        "sessioncampaign" | "sessioncampaignname" => Value(Dimension::UtmCampaign),
        "sessionmanualadcontent" => Value(Dimension::UtmContent),
        "sessionmanualterm" => Value(Dimension::UtmTerm),
        "pagepath"
        | "pagepathandscreenclass"
        | "pagepathquerystring"
        | "pagepathquerystringandscreenclass"
        | "pagelocation" => Value(Dimension::Page),
        "landingpage" | "landingpagequerystring" => Value(Dimension::EntryPage),
        "countryid" => Value(Dimension::Country),
        "city" | "towncity" => Value(Dimension::City),
        "devicecategory" => Value(Dimension::Device),
        "eventname" => Value(Dimension::EventName),
        "region" | "language" | "newreturning" | "browserversion" | "osversion"
        | "screenresolution" => ColumnRole::VisitDetail,
        _ if key.starts_with("firstuser") => ColumnRole::VisitDetail,
        _ if key.starts_with("pagetitle") || key == "pagereferrer" => ColumnRole::EventDetail,
        "totalusers" => Number(NumberColumn::Visitors),
        // "1 day" is in the card "User activity over time", which stays daily when the other cards become weekly.
        "activeusers" | "users" | "1day" => Number(NumberColumn::ActiveUsers),
        "sessions" => Number(NumberColumn::Visits),
        "views" | "screenpageviews" => Number(NumberColumn::Pageviews),
        "eventcount" => Number(NumberColumn::Events),
        "engagedsessions" => Number(NumberColumn::EngagedVisits),
        "bounces" => Number(NumberColumn::Bounces),
        "bouncerate" => Number(NumberColumn::BounceRate),
        "engagementrate" => Number(NumberColumn::EngagementRate),
        "averagesessionduration" => Number(NumberColumn::MeanDuration),
        "viewspersession" => Number(NumberColumn::ViewsPerVisit),
        _ => ColumnRole::Unknown,
    }
}
