//! Access policies, and the policy of every gRPC call. The policies of HTTP routes are in `routes.rs`.

/// The credentials that a route or gRPC call requires. The server checks them before it reads the request body.
///
/// If a request names its site in the body or the query string, the service checks that site afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessPolicy {
    /// No credentials.
    Public,
    /// No credentials, but a write key unlocks more fields. The gateway checks the key.
    OptionalWriteKey,
    /// Any key, account or shared link. The response contains only data that the caller may see.
    AnyCaller,
    /// Any key, but no account or shared link.
    AnyKey,
    /// Any account.
    Account,
    /// Any account, or an admin key for all sites.
    AccountOrOperator,
    /// A viewer of the site, a read key of it, or a shared link to it.
    ViewSite,
    /// An editor or a read key of the site.
    ReadSite,
    /// An editor or a write key of the site.
    WriteSite,
    /// An editor or an admin key of the site.
    AdminSite,
    /// An owner or an admin key of the site.
    ControlSite,
    /// An owner of the site, or an admin key for all sites.
    OwnSite,
    /// A member of the team, or an admin key for all sites.
    ViewTeam,
    /// An owner of the team, or an admin key for all sites.
    OwnTeam,
    /// An operator: an admin key for all sites, or an account with the same rights.
    AdminGlobal,
    /// A read key. The SQL server checks it, because Flight SQL has a handshake of its own.
    SqlSession,
    /// A node certificate. These calls are served only on the peer address, which requires mutual TLS.
    Peer,
}

impl AccessPolicy {
    /// Describes the required credentials for the API reference.
    #[must_use]
    pub const fn description(self) -> &'static str {
        match self {
            Self::Public => "public",
            Self::OptionalWriteKey => "public; a write key is optional",
            Self::AnyCaller => "any key, account or shared link",
            Self::AnyKey => "any key",
            Self::Account => "any account",
            Self::AccountOrOperator => "any account, or operator",
            Self::ViewSite => "viewer, read key or shared link",
            Self::ReadSite => "editor or read key",
            Self::WriteSite => "editor or write key",
            Self::AdminSite => "editor or admin key",
            Self::ControlSite => "owner or admin key",
            Self::OwnSite => "owner or operator",
            Self::ViewTeam => "member of the team, or operator",
            Self::OwnTeam => "owner of the team, or operator",
            Self::AdminGlobal => "operator",
            Self::SqlSession => "read key",
            Self::Peer => "node certificate",
        }
    }

    /// Returns `true` if a change under this policy counts towards the caller's `changes_per_minute`.
    #[must_use]
    pub const fn is_administrative(self) -> bool {
        matches!(
            self,
            Self::Account
                | Self::AccountOrOperator
                | Self::AdminSite
                | Self::ControlSite
                | Self::OwnSite
                | Self::OwnTeam
        )
    }

    /// Returns the policy of a gRPC call such as `/ringtail.v1.Admin/AddSite`, or `None` if it has none.
    #[must_use]
    pub fn of_rpc(path: &str) -> Option<Self> {
        let path = path.strip_prefix('/')?;
        let matches = |pattern: &str| match pattern.strip_suffix('*') {
            Some(prefix) => path.starts_with(prefix),
            None => path == pattern,
        };
        let entry = RPC_POLICIES.iter().find(|(pattern, _)| matches(pattern));
        entry.map(|(_, policy)| *policy)
    }
}

/// The policy of every gRPC call. A trailing `*` matches any text. The server rejects calls that are not listed.
#[rustfmt::skip]
pub const RPC_POLICIES: &[(&str, AccessPolicy)] = &[
    ("ringtail.v1.Collector/Collect", AccessPolicy::OptionalWriteKey),
    ("ringtail.v1.Collector/CollectStream", AccessPolicy::OptionalWriteKey),
    ("ringtail.v1.Reports/Query", AccessPolicy::ViewSite),
    ("ringtail.v1.Reports/Realtime", AccessPolicy::ViewSite),
    ("ringtail.v1.Subscriber/Subscribe", AccessPolicy::ReadSite),
    ("ringtail.v1.Admin/AddSite", AccessPolicy::AdminGlobal),
    ("ringtail.v1.Admin/ListSites", AccessPolicy::AnyCaller),
    ("ringtail.v1.Admin/RenameSite", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/PauseSite", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/AddGoal", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/ListGoals", AccessPolicy::ViewSite),
    ("ringtail.v1.Admin/RemoveGoal", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/AddSegment", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/ListSegments", AccessPolicy::ViewSite),
    ("ringtail.v1.Admin/AddAnnotation", AccessPolicy::AdminSite),
    ("ringtail.v1.Admin/ListAnnotations", AccessPolicy::ViewSite),
    ("ringtail.v1.Admin/AddKey", AccessPolicy::ControlSite),
    ("ringtail.v1.Admin/ListKeys", AccessPolicy::ControlSite),
    ("ringtail.v1.Admin/RevokeKey", AccessPolicy::ControlSite),
    ("ringtail.v1.Admin/Status", AccessPolicy::AdminGlobal),
    ("google.analytics.data.v1beta.BetaAnalyticsData/RunReport", AccessPolicy::ViewSite),
    ("google.analytics.data.v1beta.BetaAnalyticsData/BatchRunReports", AccessPolicy::ViewSite),
    ("google.analytics.data.v1beta.BetaAnalyticsData/RunRealtimeReport", AccessPolicy::ViewSite),
    ("google.analytics.data.v1beta.BetaAnalyticsData/GetMetadata", AccessPolicy::ViewSite),
    ("arrow.flight.protocol.FlightService/*", AccessPolicy::SqlSession),
    ("grpc.health.v1.Health/*", AccessPolicy::Public),
    ("grpc.reflection.*", AccessPolicy::Public),
    ("ringtail.peer.v1.*", AccessPolicy::Peer),
];
