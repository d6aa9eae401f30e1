//! Reasons for dropping an event.

use std::fmt;

macro_rules! drop_reasons {
    ($($(#[$doc:meta])* $name:ident = $code:literal, $text:literal;)*) => {
        /// The reason an event was not counted. Each drop has exactly one reason, and each reason has its own counter.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum DropReason {
            $($(#[$doc])* $name = $code,)*
        }

        impl DropReason {
            /// All reasons, ordered by code.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the name used in responses and metrics.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)*
                }
            }

            /// Returns the code used in stored entries. The code is never 0.
            #[must_use]
            pub const fn code(self) -> u8 {
                self as u8
            }

            /// Returns the reason with this code.
            #[must_use]
            pub const fn from_code(code: u8) -> Option<Self> {
                match code {
                    $($code => Some(Self::$name),)*
                    _ => None,
                }
            }
        }
    };
}

drop_reasons! {
    /// No site has this domain.
    UnknownSite = 1, "unknown_site";
    /// The site is paused.
    Paused = 2, "paused";
    /// The page's origin is not one of the site's domains.
    Origin = 3, "origin";
    /// The site requires consent, and the visitor did not give it.
    Consent = 4, "consent";
    /// The browser sent a do-not-track signal, and the site honors it.
    DoNotTrack = 5, "do_not_track";
    /// The user agent is a bot or is missing.
    Bot = 6, "bot";
    /// The site or the client address exceeded its rate limit.
    RateLimited = 7, "rate_limited";
    /// The input could not be parsed: missing fields, wrong types or an invalid line.
    Malformed = 8, "malformed";
    /// A field is longer than its limit.
    TooLong = 9, "too_long";
    /// The time is more than 72 hours before receipt, or on a day that the retention has expired.
    TooLate = 10, "too_late";
    /// Applying the event failed, so every replica skips it.
    Poisoned = 11, "poisoned";
    /// A request in an imported log is not a page view.
    NotAPageview = 12, "not_a_pageview";
    /// The timestamp is implausible.
    AbsurdTime = 13, "absurd_time";
    /// The visitor or user was erased from the site's history on request.
    Erased = 14, "erased";
    /// The referrer is a known spam host.
    SpamReferrer = 15, "spam_referrer";
    /// The page matches one of the site's excluded paths.
    ExcludedPath = 16, "excluded_path";
    /// The operator has suspended the site.
    Suspended = 17, "suspended";
    /// The site has reached its limit of events for the month.
    OverQuota = 18, "over_quota";
    /// The visitor's address is in one of the site's excluded networks.
    ExcludedAddress = 19, "excluded_address";
    /// The visitor is in one of the site's excluded countries.
    ExcludedCountry = 20, "excluded_country";
    /// The page is on one of the site's excluded hosts.
    ExcludedHost = 21, "excluded_host";
    /// The event is an order, a refund or an `identify`, and a node of the ring cannot count those yet.
    UpgradePending = 22, "upgrade_pending";
    /// The request names a source of the site, but its secret is neither the source's nor a write key of the site.
    WrongSecret = 23, "wrong_secret";
    /// The event refunds or changes an order without a key, and the site accepts sales only with one.
    KeyRequired = 24, "key_required";
}

impl DropReason {
    /// Returns true if the dropped event is still stored, so that it can be recovered after a wrong rule is fixed.
    #[must_use]
    pub const fn is_stored(self) -> bool {
        matches!(self, Self::Bot | Self::Origin)
    }
}

impl fmt::Display for DropReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
