//! The table of HTTP routes. The server registers its handlers from this table and enforces the listed policies.

use crate::AccessPolicy;

/// Declares [`ApiRoute`]. A row has the form `Name: METHOD "path", Policy { documentation of parameters and bodies }`.
macro_rules! routes {
    ($($section:literal {$(
        $(#[doc = $doc:literal])+
        $name:ident: $method:ident $path:literal, $policy:ident {
            $($part:ident $(::<$schema:ty>)? ($($argument:expr),*)),+
        }
    )+})+) => {
        /// An HTTP route.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ApiRoute {
            $($($(#[doc = $doc])+ $name,)+)+
        }

        impl ApiRoute {
            /// All routes. If several match a request, the first one handles it.
            pub const ALL: &[Self] = &[$($(Self::$name,)+)+];

            /// Returns the HTTP method, such as `GET`.
            #[must_use]
            pub const fn method(self) -> &'static str {
                match self { $($(Self::$name => stringify!($method),)+)+ }
            }

            /// Returns the path, with parameters in braces.
            #[must_use]
            pub const fn path(self) -> &'static str {
                match self { $($(Self::$name => $path,)+)+ }
            }

            /// Returns the credentials that the route requires.
            #[must_use]
            pub const fn policy(self) -> AccessPolicy {
                match self { $($(Self::$name => AccessPolicy::$policy,)+)+ }
            }
        }

        /// Adds every route to the OpenAPI document.
        #[cfg(test)]
        pub(crate) fn describe_routes(api: &mut crate::generate::ApiDescription) {
            use serde_json::Value;

            use crate::{generate::media_types::*, *};

            $($(
                api.route(ApiRoute::$name, $section, &[$($doc),+])
                    $(.$part $(::<$schema>)? ($($argument),*))+;
            )+)+
        }
    };
}

routes! {
    "Send events" {
        /// Sends one event in Plausible's format.
        ///
        /// The body is `application/json` or `text/plain` and may be compressed with gzip. The response is the text
        /// `ok` once the event is committed, or once it is spooled on the node's disk if its partition has no quorum.
        ///
        /// A dropped event is not an error, even for an unknown site. The header `x-plausible-dropped` counts the sites
        /// that dropped it, `x-ringtail-dropped` lists their reasons, and `x-ringtail-left-out` lists invalid fields
        /// that were ignored. The status is 400 if the body contains no usable event or exceeds a limit, and 503 if the
        /// node is overloaded or the ring never had a site. With `X-Debug-Request: true`, nothing is counted and the
        /// response is the visitor's IP address.
        SendEvent: POST "/api/event", OptionalWriteKey {
            body::<PlausibleEventBody>(), content(202, TEXT), json::<PlausibleErrorBody>(400)
        }
        /// Allows pages of any origin to send events.
        SendEventPreflight: OPTIONS "/api/event", Public { empty(204) }
        /// Sends up to 1,000 events of one site.
        ///
        /// The response is sent after the events are applied. The status is 202 if the partition has no quorum: the
        /// events are then spooled on this node, and on another if one is reachable, for up to 72 hours.
        SendEvents: POST "/api/v1/events", OptionalWriteKey {
            body::<EventBatchBody>(), json::<EventBatchReceipt>(200), json::<EventBatchReceipt>(202)
        }
        /// Allows pages of any origin to send batches.
        SendEventsPreflight: OPTIONS "/api/v1/events", Public { empty(204) }
        /// Sends one event from an email or a page without JavaScript.
        ///
        /// The response is always an image. Gmail and other mail services load images through a proxy, so an opened
        /// email counts once and has no country.
        Pixel: GET "/pixel.gif", OptionalWriteKey { query::<PixelParameters>(), content(200, GIF) }
        /// Returns the tracker script.
        ///
        /// The name is `ringtail.js`, a module such as `ringtail.cookie.js`, or `ringtail.full.js` for all in one file.
        /// Plausible's names, such as `script.js`, `script.hash.revenue.js` and `pa-….js`, return a script that behaves
        /// like Plausible's.
        TrackerScript: GET "/js/{name}", Public { content(200, JAVASCRIPT) }
        /// Returns a script that behaves like Matomo's. The site needs a `matomo` source.
        MatomoScript: GET "/matomo.js", Public { content(200, JAVASCRIPT) }
        /// Returns the same script under its former name.
        PiwikScript: GET "/piwik.js", Public { content(200, JAVASCRIPT) }
        /// Returns a script that behaves like Umami's. The site needs an `umami` source.
        UmamiScript: GET "/script.js", Public { content(200, JAVASCRIPT) }
    }

    "Reports" {
        /// Runs a report query in the format of Plausible's Stats API v2.
        ///
        /// Pages of any origin may call this route with a key. With `Accept: text/csv` the rows are returned as CSV,
        /// with one column for each currency; text that a spreadsheet would run as a formula is prefixed with `'`, and
        /// stale numbers are reported in the `Warning` header.
        ///
        /// A node without a replica forwards the query. The status is 503 if no replica can respond, or if the node is
        /// already forwarding 256 queries.
        Query: POST "/api/v2/query", ViewSite { body::<StatsRequest>(), json::<StatsResponse>(200), content(200, CSV) }
        /// Allows pages of any origin to run queries.
        QueryPreflight: OPTIONS "/api/v2/query", Public { empty(204) }
        /// Lists the metrics and dimensions of reports.
        ///
        /// The response is the same for all sites. Pages of any origin may call this route.
        Catalog: GET "/api/v2/catalog", Public { json::<CatalogDocument>(200) }
        /// Runs a report query in the format of Plausible's Stats API v1.
        ///
        /// The endpoint is `realtime/visitors`, `aggregate`, `timeseries` or `breakdown`. The response has Plausible's
        /// format, for example `{"results": [{"source": "Google", "visitors": 1}]}`.
        StatsV1: GET "/api/v1/stats/{endpoint}", ViewSite { query::<StatsV1Parameters>(), json::<Value>(200) }
        /// Allows pages of any origin to run v1 queries.
        StatsV1Preflight: OPTIONS "/api/v1/stats/{endpoint}", Public { empty(204) }
        /// Streams the number of current visitors.
        ///
        /// A server-sent event named `realtime` is sent on every change and every ten seconds.
        Realtime: GET "/api/v1/realtime", ViewSite {
            query::<RealtimeParameters>(), stream::<RealtimeUpdate>(EVENT_STREAM)
        }
        /// Forecasts a metric and lists its anomalies.
        ///
        /// A node accepts 8 concurrent forecasts for one tenant (429 beyond that) and 128 in total (503), and stops one
        /// after 30 seconds.
        Forecast: POST "/api/v1/forecast", ViewSite { body::<ForecastRequestBody>(), json::<ForecastDocument>(200) }
    }

    "Google's Data API" {
        /// Runs a report in the format of Google's Data API.
        ///
        /// The property is the number of a `ga4_property` source, or the domain of a site. Bodies are the JSON form of
        /// the messages in `google.analytics.data.v1beta`, and may be compressed with gzip. Pages of any origin may call
        /// these routes. Google's other methods return status 501.
        GoogleReport: POST "/v1beta/properties/{property}:runReport", ViewSite {
            body::<Value>(), json::<Value>(200), errors::<GoogleErrorBody>()
        }
        /// Runs up to five reports.
        GoogleBatch: POST "/v1beta/properties/{property}:batchRunReports", ViewSite {
            body::<Value>(), json::<Value>(200), errors::<GoogleErrorBody>()
        }
        /// Runs a report on up to 60 recent minutes. The status is 503 if only a stale replica can respond.
        GoogleRealtime: POST "/v1beta/properties/{property}:runRealtimeReport", ViewSite {
            body::<Value>(), json::<Value>(200), errors::<GoogleErrorBody>()
        }
        /// Lists the dimensions and metrics. Property `0` has only those that all sites share.
        GoogleMetadata: GET "/v1beta/properties/{property}/metadata", ViewSite {
            json::<Value>(200), errors::<GoogleErrorBody>()
        }
        /// Allows pages of any origin to call the Data API.
        GooglePreflight: OPTIONS "/v1beta/{path}", Public { empty(204) }
    }

    "Analyses" {
        /// Counts the people who pass the steps of a funnel.
        ///
        /// All analyses treat origins, CSV, forwarding and limits like `POST /api/v2/query`. In their CSV, the columns
        /// `period` and `section` tell the parts of a result apart.
        Funnel: POST "/api/v2/funnel", ViewSite {
            body::<FunnelRequest>(), json::<FunnelResponse>(200), content(200, CSV)
        }
        /// Suggests a funnel from the visits that convert.
        SuggestFunnel: POST "/api/v2/funnel/suggestion", ViewSite {
            body::<SuggestionRequest>(), json::<SuggestionResponse>(200), content(200, CSV)
        }
        /// Returns the pages and events before and after a point.
        Journeys: POST "/api/v2/journeys", ViewSite {
            body::<JourneysRequest>(), json::<JourneysResponse>(200), content(200, CSV)
        }
        /// Returns cohorts with their returns and purchases.
        Retention: POST "/api/v2/retention", ViewSite {
            body::<CohortsRequest>(), json::<CohortsResponse>(200), content(200, CSV)
        }
        /// Credits conversions to visits under four models.
        Attribution: POST "/api/v2/attribution", ViewSite {
            body::<AttributionRequest>(), json::<AttributionResponse>(200), content(200, CSV)
        }
        /// Explains the difference of a metric between two periods.
        Changes: POST "/api/v2/changes", ViewSite {
            body::<ChangesRequest>(), json::<ChangesResponse>(200), content(200, CSV)
        }
        /// Returns the metrics of several segments.
        CompareSegments: POST "/api/v2/segments", ViewSite {
            body::<SegmentsRequest>(), json::<SegmentsResponse>(200), content(200, CSV)
        }
        /// Compares the conversion rates of an A/B test.
        Experiment: POST "/api/v2/experiment", ViewSite {
            body::<ExperimentRequest>(), json::<ExperimentResponse>(200), content(200, CSV)
        }
        /// Lists individual visits with their events.
        Visits: POST "/api/v2/visits", ReadSite {
            body::<VisitsRequest>(), json::<VisitsResponse>(200), content(200, CSV)
        }
        /// Allows pages of any origin to run analyses.
        AnalysisPreflight: OPTIONS "/api/v2/{endpoint}", Public { empty(204) }
        /// Lists the saved funnels of a site.
        ListFunnels: GET "/api/v1/sites/{domain}/funnels", ViewSite { json::<FunnelList>(200) }
        /// Saves a funnel. A site holds up to 100 funnels.
        ///
        /// The status is 409 if the name is taken or some node is below feature level 7. If a goal or segment that the
        /// funnel uses is removed later, the funnel is kept, and running it fails with an error that names the cause.
        AddFunnel: POST "/api/v1/sites/{domain}/funnels", AdminSite { body::<NewFunnel>(), json::<FunnelDocument>(201) }
        /// Replaces a saved funnel and keeps its author.
        ReplaceFunnel: PUT "/api/v1/sites/{domain}/funnels/{id}", AdminSite {
            body::<NewFunnel>(), json::<FunnelDocument>(200)
        }
        /// Removes a saved funnel.
        RemoveFunnel: DELETE "/api/v1/sites/{domain}/funnels/{id}", AdminSite { json::<RemovedRecord>(200) }
    }

    "Stored events" {
        /// Returns the outcome of one event from the last 72 hours.
        FindEvent: GET "/api/v1/events/{id}", ReadSite { query::<EventLookupParameters>(), json::<EventDocument>(200) }
        /// Streams past and then new events, without an end.
        ///
        /// A cursor follows each group of events, and is sent every ten seconds when there are none. A node serves 32
        /// subscriptions, and 8 for one site or key.
        Subscribe: GET "/api/v1/subscribe", ReadSite {
            query::<SubscribeParameters>(), stream::<SubscriptionLine>(JSON_LINES)
        }
        /// Exports the events of a period.
        ///
        /// With `Accept: text/csv` the events are returned as CSV. An export counts as a subscription.
        ExportEvents: GET "/api/v1/sites/{domain}/events", ReadSite {
            query::<ExportParameters>(), stream::<SubscriptionLine>(JSON_LINES), content(200, CSV)
        }
    }

    "Sites and goals" {
        /// Lists the sites that the caller may see.
        ///
        /// Without parameters, the response has all sites, oldest first. With any parameter, it has one page, ordered
        /// by domain. `search` matches any part of a domain or alias.
        ListSites: GET "/api/v1/sites", AnyCaller { query::<PageParameters>(), json::<SiteList>(200) }
        /// Returns the visitors, sales and tracking state of the sites that the caller may view.
        GetOverview: GET "/api/v1/overview", ViewSite { query::<OverviewParameters>(), json::<OverviewPage>(200) }
        /// Reports whether events of a site arrive, and which ones were ignored.
        CheckSetup: GET "/api/v1/sites/{domain}/check", ReadSite { json::<SetupCheckDocument>(200) }
        /// Adds a site. A ring holds up to 1,000,000 sites.
        AddSite: POST "/api/v1/sites", AccountOrOperator { body::<NewSite>(), json::<SiteDocument>(201) }
        /// Returns the settings of a site.
        GetSite: GET "/api/v1/sites/{domain}", ViewSite { json::<SiteDocument>(200) }
        /// Renames, pauses or configures a site.
        ///
        /// The status is 409 if a name belongs to another site, with or without `www.`, or if the site's quota does not
        /// let the caller claim it. An editor cannot change `domain`, `aliases`, `archive_days`, `keep_visits`,
        /// `public` or `embed_origins`.
        ChangeSite: PATCH "/api/v1/sites/{domain}", AdminSite { body::<SitePatch>(), json::<SiteDocument>(200) }
        /// Deletes a site and starts purging its data.
        DeleteSite: DELETE "/api/v1/sites/{domain}", OwnSite { json::<ErasureDocument>(202) }
        /// Deletes a site but keeps its data for seven days, in which it can be restored.
        ///
        /// The site counts no events and has no reports, and its domain is available at once.
        DeleteSiteRestorably: POST "/api/v1/sites/{domain}/delete-restorably", OwnSite { json::<DeletedSiteDocument>(200) }
        /// Lists the deleted sites that the caller owns and can restore.
        ListDeletedSites: GET "/api/v1/deleted-sites", AccountOrOperator { json::<DeletedSiteList>(200) }
        /// Restores a deleted site. The status is 409 if another site has its domain.
        RestoreSite: POST "/api/v1/deleted-sites/{id}/restore", AccountOrOperator { json::<SiteDocument>(200) }
        /// Starts purging the data of a deleted site now.
        PurgeSite: DELETE "/api/v1/deleted-sites/{id}", AccountOrOperator { json::<ErasureDocument>(202) }
        /// Lists the goals of a site.
        ListGoals: GET "/api/v1/sites/{domain}/goals", ViewSite { json::<GoalList>(200) }
        /// Adds a goal, which also counts past events. A site holds up to 100 goals.
        AddGoal: POST "/api/v1/sites/{domain}/goals", AdminSite { body::<NewGoal>(), json::<GoalDocument>(201) }
        /// Removes a goal. Its events are kept.
        RemoveGoal: DELETE "/api/v1/sites/{domain}/goals/{id}", AdminSite { json::<RemovedGoal>(200) }
    }

    "Sources" {
        /// Lists the sources of a site, with instructions for their clients.
        ListSources: GET "/api/v1/sites/{domain}/sources", ControlSite { json::<SourceList>(200) }
        /// Lets the clients of another analytics product name the site by their own id.
        ///
        /// The status is 409 if another source has the id or the secret, or if some node is below feature level 7. It
        /// is 413 if the site already has 50 sources.
        AddSource: POST "/api/v1/sites/{domain}/sources", ControlSite {
            body::<NewSource>(), json::<SourceDocument>(201)
        }
        /// Sets, replaces or removes the secret of a source. The old secret stops working at once.
        ChangeSource: PATCH "/api/v1/sites/{domain}/sources/{id}", ControlSite {
            body::<SourcePatch>(), json::<SourceDocument>(200)
        }
        /// Removes a source and its secret. Its events are kept.
        RemoveSource: DELETE "/api/v1/sites/{domain}/sources/{id}", ControlSite { json::<RemovedRecord>(200) }
    }

    "Quotas and usage" {
        /// Returns the default quota of all sites.
        GetDefaultQuota: GET "/api/v1/quota", AdminGlobal { json::<QuotaDocument>(200) }
        /// Changes the default quota of all sites. The status is 409 while some node is below feature level 7.
        ChangeDefaultQuota: PATCH "/api/v1/quota", AdminGlobal { body::<QuotaLimits>(), json::<QuotaDocument>(200) }
        /// Returns the quota of a site.
        GetQuota: GET "/api/v1/sites/{domain}/quota", AdminSite { json::<QuotaDocument>(200) }
        /// Overrides limits for one site.
        ChangeQuota: PATCH "/api/v1/sites/{domain}/quota", AdminGlobal { body::<QuotaLimits>(), json::<QuotaDocument>(200) }
        /// Returns the quota of a team.
        GetTeamQuota: GET "/api/v1/teams/{team}/quota", ViewTeam { json::<QuotaDocument>(200) }
        /// Overrides limits for one team. The status is 409 while some node is below feature level 16.
        ChangeTeamQuota: PATCH "/api/v1/teams/{team}/quota", AdminGlobal { body::<QuotaLimits>(), json::<QuotaDocument>(200) }
        /// Returns how much of its monthly limit a team has used.
        GetTeamUsage: GET "/api/v1/teams/{team}/usage", ViewTeam { json::<TeamUsage>(200) }
        /// Returns the events of sites in one month, for billing.
        GetUsage: GET "/api/v1/usage", AdminSite { query::<UsageParameters>(), json::<UsagePage>(200) }
    }

    "Exchange rates" {
        /// Summarizes the exchange rates, which all sites share.
        GetRates: GET "/api/v1/rates", AdminGlobal { json::<RatesDocument>(200) }
        /// Adds or replaces rates from a CSV file of the European Central Bank, of at most 8 MiB. An invalid file changes
        /// nothing, and a request is safe to repeat. The status is 409 while some node is below feature level 7.
        LoadRates: POST "/api/v1/rates", AdminGlobal {
            query::<RatesParameters>(), binary_body(), json::<RatesReceipt>(200)
        }
    }

    "Segments and annotations" {
        /// Lists the segments of a site.
        ListSegments: GET "/api/v1/sites/{domain}/segments", ViewSite { json::<SegmentList>(200) }
        /// Adds a segment.
        ///
        /// The status is 400 for an invalid filter, 409 if the name is taken or some node is too old to store segments,
        /// and 413 if the site already has 100 segments.
        AddSegment: POST "/api/v1/sites/{domain}/segments", AdminSite {
            body::<NewSegment>(), json::<SegmentDocument>(201)
        }
        /// Replaces a segment and keeps its author. Of two concurrent changes, the later one wins.
        ReplaceSegment: PUT "/api/v1/sites/{domain}/segments/{id}", AdminSite {
            body::<NewSegment>(), json::<SegmentDocument>(200)
        }
        /// Removes a segment.
        RemoveSegment: DELETE "/api/v1/sites/{domain}/segments/{id}", AdminSite { json::<RemovedRecord>(200) }
        /// Lists the annotations of a site.
        ListAnnotations: GET "/api/v1/sites/{domain}/annotations", ViewSite { json::<AnnotationList>(200) }
        /// Adds an annotation. The status is 413 if the site already has 1,000 annotations.
        AddAnnotation: POST "/api/v1/sites/{domain}/annotations", AdminSite {
            body::<NewAnnotation>(), json::<AnnotationDocument>(201)
        }
        /// Replaces an annotation and keeps its author.
        ReplaceAnnotation: PUT "/api/v1/sites/{domain}/annotations/{id}", AdminSite {
            body::<NewAnnotation>(), json::<AnnotationDocument>(200)
        }
        /// Removes an annotation.
        RemoveAnnotation: DELETE "/api/v1/sites/{domain}/annotations/{id}", AdminSite { json::<RemovedRecord>(200) }
    }

    "Alerts and email reports" {
        /// Lists the alerts of a site.
        ListAlerts: GET "/api/v1/sites/{domain}/alerts", AdminSite { json::<AlertList>(200) }
        /// Adds an alert.
        ///
        /// A site holds up to 20 alerts. The status is 409 while some node is below feature level 6.
        AddAlert: POST "/api/v1/sites/{domain}/alerts", AdminSite { body::<NewAlert>(), json::<AlertDocument>(201) }
        /// Replaces an alert.
        ReplaceAlert: PUT "/api/v1/sites/{domain}/alerts/{id}", AdminSite {
            body::<NewAlert>(), json::<AlertDocument>(200)
        }
        /// Mutes or unmutes an alert.
        MuteAlert: PATCH "/api/v1/sites/{domain}/alerts/{id}", AdminSite {
            body::<MuteChange>(), json::<AlertDocument>(200)
        }
        /// Removes an alert.
        RemoveAlert: DELETE "/api/v1/sites/{domain}/alerts/{id}", AdminSite { json::<RemovedRecord>(200) }
        /// Posts a test notification to the webhook of an alert, even if it is muted.
        ///
        /// The body has the usual fields and `is_test`. It is not retried or stored, and it counts towards the site's
        /// 300 attempts per hour on this node (429 beyond that).
        TestAlert: POST "/api/v1/sites/{domain}/alerts/{id}/test", AdminSite { json::<WebhookTestResult>(200) }
        /// Shows the page that an email's unsubscribe link opens. It changes nothing.
        ConfirmUnsubscribe: GET "/api/v1/unsubscribe/{token}", Public { content(200, HTML), content(404, HTML) }
        /// Removes the recipient of an email from its alert or email report (RFC 8058).
        ///
        /// Any node accepts the link, and repeating the request has no effect. The status is 404 for an invalid link.
        /// Emails have the link if `public_url` is set and all nodes are at feature level 7. Mail providers offer it
        /// only if it uses HTTPS and the SMTP server's DKIM signature covers both `List-Unsubscribe` headers.
        Unsubscribe: POST "/api/v1/unsubscribe/{token}", Public { content(200, HTML), content(404, HTML) }
        /// Lists the email reports of a site.
        ListEmailReports: GET "/api/v1/sites/{domain}/reports", AdminSite { json::<EmailReportList>(200) }
        /// Adds an email report and sends the latest period at once.
        ///
        /// A site holds up to 10 email reports. The status is 409 while some node is below feature level 6.
        AddEmailReport: POST "/api/v1/sites/{domain}/reports", AdminSite {
            body::<NewEmailReport>(), json::<EmailReportDocument>(201)
        }
        /// Replaces an email report.
        ReplaceEmailReport: PUT "/api/v1/sites/{domain}/reports/{id}", AdminSite {
            body::<NewEmailReport>(), json::<EmailReportDocument>(200)
        }
        /// Mutes or unmutes an email report.
        MuteEmailReport: PATCH "/api/v1/sites/{domain}/reports/{id}", AdminSite {
            body::<MuteChange>(), json::<EmailReportDocument>(200)
        }
        /// Removes an email report.
        RemoveEmailReport: DELETE "/api/v1/sites/{domain}/reports/{id}", AdminSite { json::<RemovedRecord>(200) }
    }

    "Keys and sign-in" {
        /// Lists keys.
        ListKeys: GET "/api/v1/keys", ControlSite { query::<KeyListParameters>(), json::<KeyPage>(200) }
        /// Adds a key. A ring holds up to 2,500,000 keys that are not revoked.
        ///
        /// Unless the caller has a permanent key for all sites, the new key expires no later than the caller's and is
        /// revoked together with it. A read or admin key that an account creates is revoked when the account stops
        /// being an owner.
        AddKey: POST "/api/v1/keys", ControlSite { body::<NewApiKey>(), json::<CreatedKey>(201) }
        /// Revokes a key, and the keys that have it as their parent.
        RevokeKey: DELETE "/api/v1/keys/{id}", ControlSite { json::<KeyDocument>(200) }
        /// Lists the shared links of a site.
        ListLinks: GET "/api/v1/sites/{domain}/links", AdminSite { json::<LinkList>(200) }
        /// Creates a shared link. A site holds up to 100 links.
        AddLink: POST "/api/v1/sites/{domain}/links", AdminSite { body::<NewSharedLink>(), json::<LinkDocument>(201) }
        /// Replaces the limits of a shared link. Its URL stays the same.
        ChangeLinkScope: PUT "/api/v1/sites/{domain}/links/{id}/scope", AdminSite {
            body::<GuestScope>(), json::<LinkDocument>(200)
        }
        /// Revokes a shared link.
        RemoveLink: DELETE "/api/v1/sites/{domain}/links/{id}", AdminSite { json::<RemovedRecord>(200) }
        /// Creates a link that signs a browser in once with the caller's key.
        ///
        /// The body may be empty. The status is 429 while too many links are unused.
        AddSignInLink: POST "/api/v1/sign-in-links", AnyKey { body::<NewSignInLink>(), json::<SignInLinkDocument>(201) }
        /// Signs a browser in by setting a cookie.
        ///
        /// This route requires `Content-Type: application/json`. The status is 401 if the code or secret is unknown,
        /// used or expired, or if the password is wrong. It is 409 if a shared link would replace a key or account,
        /// and 429 after too many failed attempts.
        SignIn: POST "/api/v1/sign-in", Public { body::<SignInRequest>(), json::<SignInResponse>(200) }
        /// Returns the ways to sign in.
        GetSignInOptions: GET "/api/v1/sign-in", Public { json::<SignInOptions>(200) }
        /// Redirects the browser to the single sign-on provider.
        StartSso: GET "/api/v1/sso", Public { query::<SsoStartParameters>(), empty(303) }
        /// Starts a single sign-on that accepts an invitation, and creates an account if necessary.
        StartInvitedSso: POST "/api/v1/sso/invitation", Public { body::<AccountLinkToken>(), json::<SsoRedirect>(200) }
        /// Completes a single sign-on. Register this URL with the provider.
        ///
        /// After a failure, the browser is redirected to `/-/sign-in?sso=failed`, or to `/-/sign-in?sso=no_account`.
        FinishSso: GET "/api/v1/sso/callback", Public { query::<SsoCallbackParameters>(), empty(303) }
        /// Returns the identity of the caller, and renews the cookie.
        GetSession: GET "/api/v1/session", AnyCaller { json::<SessionDocument>(200) }
        /// Signs the browser out. The session of an account is revoked; a key stays valid.
        SignOut: DELETE "/api/v1/session", Public { empty(204) }
    }

    "Accounts" {
        /// Mails a link that creates an account, if sign-up is open.
        ///
        /// The response is the same whether or not the address has an account.
        SignUp: POST "/api/v1/sign-up", Public { body::<EmailLinkRequest>(), empty(202) }
        /// Mails a link that sets a new password.
        ///
        /// The response is the same whether or not the address has an account.
        RequestPasswordReset: POST "/api/v1/password-resets", Public { body::<EmailLinkRequest>(), empty(202) }
        /// Describes the link `/-/link#TOKEN` without using it. The status is 404 if it is unknown, used or expired.
        InspectAccountLink: POST "/api/v1/account-links/inspect", Public {
            body::<AccountLinkToken>(), json::<AccountLinkDocument>(200)
        }
        /// Uses a link and signs the browser in. For an invitation, this creates an account.
        UseAccountLink: POST "/api/v1/account-links/use", Public {
            body::<AccountLinkUse>(), json::<AccountLinkResult>(200)
        }
        /// Accepts an invitation with the caller's account.
        AcceptInvitation: POST "/api/v1/account/invitations", Account {
            body::<AccountLinkToken>(), json::<AccountLinkResult>(200)
        }
        /// Changes the caller's name or language.
        ChangeAccount: PATCH "/api/v1/account", Account { body::<AccountPatch>(), json::<UserDocument>(200) }
        /// Deletes the caller's account, and the teams that have no other member.
        ///
        /// The status is 409 while the caller is the last owner of a team with sites or other members. As in the
        /// following routes, the status is 403 if the password or code is wrong.
        DeleteAccount: POST "/api/v1/account/delete", Account { body::<Reauthentication>(), empty(204) }
        /// Changes the caller's password, ends all sessions and sets a new cookie.
        ChangePassword: POST "/api/v1/account/password", Account { body::<PasswordChange>(), empty(204) }
        /// Mails a link that changes the caller's address to the new one.
        ///
        /// The response is the same whether or not that address has an account.
        ChangeEmail: POST "/api/v1/account/email", Account { body::<EmailChange>(), empty(202) }
        /// Starts a single sign-on whose identity replaces that of the caller's account, whatever its address.
        ///
        /// The browser returns to `/-/account?sso=linked` or `/-/account?sso=failed`.
        LinkSso: POST "/api/v1/account/sso", Account { body::<Reauthentication>(), json::<SsoRedirect>(200) }
        /// Creates a secret for an authenticator app. It has no effect until it is enabled.
        StartTotp: POST "/api/v1/account/totp", Account { body::<Reauthentication>(), json::<TotpSetupDocument>(200) }
        /// Enables the new secret, ends all sessions and sets a new cookie.
        EnableTotp: POST "/api/v1/account/totp/enable", Account { body::<TotpCode>(), json::<RecoveryCodeList>(200) }
        /// Removes the second factor, ends all sessions and sets a new cookie.
        DisableTotp: POST "/api/v1/account/totp/disable", Account { body::<Reauthentication>(), empty(204) }
        /// Replaces the recovery codes.
        RenewRecoveryCodes: POST "/api/v1/account/recovery-codes", Account {
            body::<Reauthentication>(), json::<RecoveryCodeList>(200)
        }
        /// Lists the caller's sessions. An account has up to 50; a further one ends the oldest.
        ListAccountSessions: GET "/api/v1/account/sessions", Account { json::<AccountSessionList>(200) }
        /// Revokes all sessions of the caller except the current one.
        RevokeOtherSessions: DELETE "/api/v1/account/sessions", Account { empty(204) }
        /// Revokes one of the caller's sessions.
        RevokeAccountSession: DELETE "/api/v1/account/sessions/{id}", Account { json::<RemovedRecord>(200) }
        /// Lists users. `search` matches the start of the email address.
        ListUsers: GET "/api/v1/users", AdminGlobal { query::<PageParameters>(), json::<UserPage>(200) }
        /// Creates an account. The status is 409 while some node is below feature level 7.
        AddUser: POST "/api/v1/users", AdminGlobal { body::<NewUser>(), json::<UserDocument>(201) }
        /// Changes an account.
        ChangeUser: PATCH "/api/v1/users/{id}", AdminGlobal { body::<UserPatch>(), json::<UserDocument>(200) }
        /// Deletes an account, under the same conditions as its user can.
        RemoveUser: DELETE "/api/v1/users/{id}", AdminGlobal { json::<RemovedRecord>(200) }
        /// Creates a link with which the user chooses a password. It works once, within 24 hours.
        AddPasswordLink: POST "/api/v1/users/{id}/password-link", AdminGlobal { json::<PasswordLinkDocument>(201) }
    }

    "Teams and members" {
        /// Lists the caller's teams.
        ///
        /// For a key, and for an operator who sends `search`, it lists all teams whose names start with that text.
        ListTeams: GET "/api/v1/teams", AccountOrOperator { query::<PageParameters>(), json::<TeamPage>(200) }
        /// Creates a team. An account becomes its owner.
        AddTeam: POST "/api/v1/teams", AccountOrOperator { body::<TeamName>(), json::<TeamDocument>(201) }
        /// Returns a team.
        GetTeam: GET "/api/v1/teams/{team}", ViewTeam { json::<TeamDocument>(200) }
        /// Renames a team.
        RenameTeam: PATCH "/api/v1/teams/{team}", OwnTeam { body::<TeamName>(), json::<TeamDocument>(200) }
        /// Deletes a team. The status is 409 while it owns sites.
        RemoveTeam: DELETE "/api/v1/teams/{team}", OwnTeam { json::<RemovedRecord>(200) }
        /// Lists the sites of a team, ordered by domain.
        ListTeamSites: GET "/api/v1/teams/{team}/sites", ViewTeam { query::<PageParameters>(), json::<SiteList>(200) }
        /// Lists the members of a team.
        ListTeamMembers: GET "/api/v1/teams/{team}/members", ViewTeam {
            query::<PageParameters>(), json::<MemberPage>(200)
        }
        /// Gives an existing user a role in a team, without an invitation.
        AddTeamMember: POST "/api/v1/teams/{team}/members", AdminGlobal {
            body::<NewMember>(), json::<MemberDocument>(201)
        }
        /// Changes the role of a member of a team.
        ChangeTeamMember: PATCH "/api/v1/teams/{team}/members/{id}", OwnTeam {
            body::<RoleChange>(), json::<MemberDocument>(200)
        }
        /// Lists the other access that the removal of a member would end.
        ListTeamMemberHoldings: GET "/api/v1/teams/{team}/members/{id}/holdings", OwnTeam {
            query::<RemovalParameters>(), json::<HoldingList>(200)
        }
        /// Removes a member from a team, and ends the person's other access.
        RemoveTeamMember: DELETE "/api/v1/teams/{team}/members/{id}", OwnTeam {
            query::<RemovalParameters>(), json::<RemovedMember>(200)
        }
        /// Removes the caller from the members of a team.
        LeaveTeam: DELETE "/api/v1/teams/{team}/membership", Account { empty(204) }
        /// Lists the open invitations to a team.
        ListTeamInvitations: GET "/api/v1/teams/{team}/invitations", OwnTeam { json::<InvitationList>(200) }
        /// Invites a person to a team. The invitation works once, within seven days.
        AddTeamInvitation: POST "/api/v1/teams/{team}/invitations", OwnTeam {
            body::<NewInvitation>(), json::<InvitationDocument>(201)
        }
        /// Revokes an invitation to a team.
        RemoveTeamInvitation: DELETE "/api/v1/teams/{team}/invitations/{id}", OwnTeam {
            json::<RemovedRecord>(200)
        }
        /// Lists the members of a site. The members of its team are not included.
        ListSiteMembers: GET "/api/v1/sites/{domain}/members", OwnSite {
            query::<PageParameters>(), json::<MemberPage>(200)
        }
        /// Gives an existing user a role in a site, without an invitation.
        AddSiteMember: POST "/api/v1/sites/{domain}/members", AdminGlobal {
            body::<NewMember>(), json::<MemberDocument>(201)
        }
        /// Changes the role of a member of a site.
        ChangeSiteMember: PATCH "/api/v1/sites/{domain}/members/{id}", OwnSite {
            body::<RoleChange>(), json::<MemberDocument>(200)
        }
        /// Lists the other access that the removal of a member would end.
        ListSiteMemberHoldings: GET "/api/v1/sites/{domain}/members/{id}/holdings", OwnSite {
            query::<RemovalParameters>(), json::<HoldingList>(200)
        }
        /// Removes a member from a site, and ends the person's other access.
        RemoveSiteMember: DELETE "/api/v1/sites/{domain}/members/{id}", OwnSite {
            query::<RemovalParameters>(), json::<RemovedMember>(200)
        }
        /// Removes the caller from the members of a site.
        LeaveSite: DELETE "/api/v1/sites/{domain}/membership", Account { empty(204) }
        /// Lists the open invitations to a site.
        ListSiteInvitations: GET "/api/v1/sites/{domain}/invitations", OwnSite { json::<InvitationList>(200) }
        /// Invites a person to a site. The invitation works once, within seven days.
        AddSiteInvitation: POST "/api/v1/sites/{domain}/invitations", OwnSite {
            body::<NewInvitation>(), json::<InvitationDocument>(201)
        }
        /// Revokes an invitation to a site.
        RemoveSiteInvitation: DELETE "/api/v1/sites/{domain}/invitations/{id}", OwnSite {
            json::<RemovedRecord>(200)
        }
        /// Lists the access that a transfer would end.
        ListTransferHoldings: GET "/api/v1/sites/{domain}/transfer", OwnSite {
            query::<TransferParameters>(), json::<HoldingList>(200)
        }
        /// Moves a site to another team, and ends the access of people outside of it. The caller must own the team that has it.
        TransferSite: POST "/api/v1/sites/{domain}/transfer", OwnSite {
            body::<SiteTransfer>(), json::<SiteDocument>(200)
        }
        /// Returns the token that proves control of a domain. The status is 403 unless sign-up is open.
        StartDomainClaim: POST "/api/v1/domain-claims", Account {
            body::<DomainClaim>(), json::<DomainClaimDocument>(200)
        }
        /// Checks the proof, reserves the domain and its subdomains for a team, and adds a site unless the caller owns one.
        ///
        /// Other teams' sites keep their data under names that end in `.invalid`. A site without a team keeps its domain.
        FinishDomainClaim: POST "/api/v1/domain-claims/verify", Account { body::<NewSite>(), json::<SiteDocument>(201) }
    }

    "Imports" {
        /// Returns the position from which an import continues. `ringtail import` uses these routes.
        StartImport: POST "/api/v1/imports", WriteSite {
            body::<ImportReference>(), json::<ImportPositionDocument>(200)
        }
        /// Imports up to 4 MiB of complete log lines.
        ImportLines: POST "/api/v1/imports/lines", WriteSite {
            query::<ImportChunkParameters>(), binary_body(), json::<ImportChunkReceipt>(200)
        }
        /// Finishes an import.
        FinishImport: POST "/api/v1/imports/finish", WriteSite {
            body::<ImportReference>(), json::<FinishedImport>(200)
        }
        /// Imports up to 4 MiB of a file of events, cut anywhere. The response names the next chunk to send.
        ImportEvents: POST "/api/v1/imports/events", WriteSite {
            query::<EventChunkParameters>(), binary_body(), json::<EventChunkReceipt>(200)
        }
        /// Lists the imports of a site.
        ListImports: GET "/api/v1/sites/{domain}/imports", AdminSite { json::<ImportList>(200) }
        /// Starts to undo an import. The list shows when it is undone.
        UndoImport: DELETE "/api/v1/sites/{domain}/imports/{id}", AdminSite { json::<ImportDocument>(200) }
        /// Imports the daily totals in a CSV or ZIP file of up to 64 MiB that Plausible or GA4 exported.
        ImportTotals: POST "/api/v1/imports/totals", WriteSite {
            query::<TotalsParameters>(), binary_body(), json::<TotalsReceipt>(200)
        }
    }

    "Reprocessing and erasure" {
        /// Returns the generations of a site and the progress of the next one.
        GetGenerations: GET "/api/v1/sites/{domain}/reprocess", AdminSite { json::<GenerationsDocument>(200) }
        /// Starts building a new generation. The body may be up to 1 MiB.
        StartReprocess: POST "/api/v1/sites/{domain}/reprocess", AdminSite {
            body::<NewReprocess>(), json::<GenerationsDocument>(201)
        }
        /// Compares all metrics of two generations.
        DiffGenerations: GET "/api/v1/sites/{domain}/reprocess/diff", AdminSite {
            query::<DiffParameters>(), json::<DiffDocument>(200)
        }
        /// Controls reprocessing.
        ///
        /// The step is `pause`, `resume`, `cancel`, `switch`, `undo` or `accept`. The status is 409 if the step is not
        /// possible in the current state.
        StepReprocess: POST "/api/v1/sites/{domain}/reprocess/{step}", AdminSite { json::<GenerationsDocument>(200) }
        /// Starts erasing a visitor or user. The status is 409 if the site cannot be rebuilt from the archive.
        Erase: POST "/api/v1/sites/{domain}/erasures", ControlSite { body::<NewErasure>(), json::<ErasureDocument>(202) }
        /// Lists the erasures of the sites that the caller administers.
        ListErasures: GET "/api/v1/erasures", AnyCaller { json::<ErasureList>(200) }
        /// Returns an erasure of a site that the caller administers.
        GetErasure: GET "/api/v1/erasures/{id}", AnyCaller { json::<ErasureDocument>(200) }
    }

    "Ring" {
        /// Returns the health of the ring and the state of this node.
        GetStatus: GET "/api/v1/status", AdminGlobal { json::<StatusDocument>(200) }
        /// Returns all nodes and groups.
        GetRing: GET "/api/v1/ring", AdminGlobal { json::<RingDocument>(200) }
        /// Sets the number of replicas.
        ChangeRing: PATCH "/api/v1/ring", AdminGlobal { body::<RingChange>(), json::<RingSettingsDocument>(200) }
        /// Returns the number of partitions, and the split that is under way.
        GetPartitions: GET "/api/v1/ring/partitions", AdminGlobal { json::<PartitionsDocument>(200) }
        /// Requests more partitions. The ring splits them in the background, one at a time.
        ChangePartitions: PATCH "/api/v1/ring/partitions", AdminGlobal { body::<PartitionsChange>(), json::<PartitionsDocument>(200) }
        /// Returns a hash of every site's state on this node. This reads all sites, so use it only for checks.
        GetStateHashes: GET "/api/v1/ring/hashes", AdminGlobal { json::<StateHashesDocument>(200) }
        /// Starts to check the files of all nodes and to compare the replicas. Damage is then repaired in the background.
        ///
        /// If this node is already running a verification, the response is its progress.
        StartVerification: POST "/api/v1/ring/verification", AdminGlobal { json::<LatestVerification>(202) }
        /// Returns the progress of this node's latest verification.
        GetVerification: GET "/api/v1/ring/verification", AdminGlobal { json::<LatestVerification>(200) }
        /// Replaces the ring's certificate authority. Earlier join tokens become invalid.
        ///
        /// The status is 503 unless all nodes respond. The ring keeps working after a failure; repeat the request.
        RotateAuthority: POST "/api/v1/ring/authority/rotate", AdminGlobal { json::<AuthorityDocument>(200) }
        /// Creates a token with which one node can join.
        AddJoinToken: POST "/api/v1/ring/tokens", AdminGlobal { body::<NewJoinToken>(), json::<JoinTokenDocument>(201) }
        /// Moves all groups off a node. The status is 409 if groups would lose replicas.
        DrainNode: POST "/api/v1/ring/nodes/{id}/drain", AdminGlobal {
            query::<ForceParameters>(), json::<ChangedNodeDocument>(200)
        }
        /// Lets a drained node host groups again.
        ActivateNode: POST "/api/v1/ring/nodes/{id}/activate", AdminGlobal { json::<ChangedNodeDocument>(200) }
        /// Removes a node permanently. The status is 409 if replicas or spooled events would be lost.
        RemoveNode: POST "/api/v1/ring/nodes/{id}/remove", AdminGlobal {
            query::<ForceParameters>(), json::<ChangedNodeDocument>(200)
        }
        /// Lists changes to the ring, sites and keys, including rejected ones.
        GetAuditLog: GET "/api/v1/audit", AdminGlobal { query::<AuditParameters>(), json::<AuditLogDocument>(200) }
    }

    "Archive and backups" {
        /// Lists the archive files of the groups on this node.
        GetArchive: GET "/api/v1/archive", AdminGlobal { json::<ArchiveDocument>(200) }
        /// Archives all checkpointed events of the groups that this node leads.
        ArchiveNow: POST "/api/v1/archive/seal", AdminGlobal { json::<ArchiveRunDocument>(200) }
        /// Reads and verifies all archive files. This can take a long time.
        VerifyArchive: POST "/api/v1/archive/verify", AdminGlobal { json::<ArchiveCheckDocument>(200) }
        /// Lists, restores or gives up the archive files of which the ring has no intact copy.
        RepairArchive: POST "/api/v1/archive/repair", AdminGlobal {
            body::<ArchiveRepair>(), json::<ArchiveRepairDocument>(200)
        }
        /// Starts a backup of the whole ring. The status is 409 while this node is running another one.
        StartBackup: POST "/api/v1/backups", AdminGlobal { body::<NewBackup>(), json::<LatestBackup>(202) }
        /// Returns the progress of this node's latest backup.
        GetBackup: GET "/api/v1/backups", AdminGlobal { json::<LatestBackup>(200) }
    }

    "Monitoring and static files" {
        /// Succeeds while the process is running.
        Live: GET "/health/live", Public { json::<HealthDocument>(200) }
        /// Succeeds while the node can run queries. A full disk stops ingest but leaves the node ready.
        Ready: GET "/health/ready", Public { json::<HealthDocument>(200), json::<HealthDocument>(503) }
        /// Like `/health/ready`, but fails from the start of the node until it is an up-to-date voter of all its groups.
        /// A rolling update that waits for this keeps every group's majority. A later outage of other nodes does not
        /// affect it. It also fails while the node repairs damage and another node is healthy.
        CaughtUp: GET "/health/caught-up", Public { json::<HealthDocument>(200), json::<HealthDocument>(503) }
        /// Returns the state of the node at the path that Plausible's clients check.
        PlausibleHealth: GET "/api/health", Public { json::<HealthDocument>(200) }
        /// Returns metrics in the Prometheus text format. No metric names a site.
        Metrics: GET "/metrics", Public { content(200, TEXT) }
        /// Returns the OpenAPI document of this API.
        OpenApi: GET "/api/openapi.json", Public { json::<Value>(200) }
        /// Tells crawlers not to index the node.
        Robots: GET "/robots.txt", Public { content(200, TEXT) }
        /// Returns the icon of the dashboard.
        Favicon: GET "/favicon.ico", Public { content(200, ICON) }
        /// Returns the dashboard or one of its files. `/DOMAIN` opens the dashboard of a site, and its other pages
        /// are below `/-/` and `/DOMAIN/-/`.
        Dashboard: GET "/{path}", Public { content(200, HTML) }
    }
}
