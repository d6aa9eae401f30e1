//! The Postgres settings that clients query.

/// The Postgres version that the catalog imitates.
pub(crate) const VERSION: &str = "16.6";
pub(crate) const TIME_ZONE: &str = "TimeZone";
pub(crate) const STATEMENT_TIMEOUT: &str = "statement_timeout";

pub(crate) struct Setting {
    pub(crate) name: &'static str,
    pub(crate) default: &'static str,
    /// True if the value is sent to clients in `ParameterStatus` messages.
    pub(crate) is_reported: bool,
    /// True if `SET` can change the value. Other settings are fixed, because a change would not affect results.
    pub(crate) is_variable: bool,
}

const fn fixed(name: &'static str, default: &'static str, is_reported: bool) -> Setting {
    Setting {
        name,
        default,
        is_reported,
        is_variable: false,
    }
}

const fn variable(name: &'static str, default: &'static str, is_reported: bool) -> Setting {
    Setting {
        is_variable: true,
        ..fixed(name, default, is_reported)
    }
}

pub(crate) static SETTINGS: [Setting; 21] = [
    variable(TIME_ZONE, super::UTC, true),
    variable("application_name", "", true),
    variable(STATEMENT_TIMEOUT, "0", false),
    fixed("server_version", VERSION, true),
    fixed("server_encoding", "UTF8", true),
    fixed("client_encoding", "UTF8", true),
    fixed("DateStyle", "ISO, MDY", true),
    fixed("IntervalStyle", "postgres", true),
    fixed("integer_datetimes", "on", true),
    fixed("standard_conforming_strings", "on", true),
    fixed("is_superuser", "off", true),
    fixed("default_transaction_read_only", "on", true),
    fixed("transaction_read_only", "on", false),
    fixed("server_version_num", "160006", false),
    fixed("search_path", super::PUBLIC, false),
    fixed("transaction_isolation", "read committed", false),
    fixed("default_transaction_isolation", "read committed", false),
    fixed("extra_float_digits", "1", false),
    fixed("max_identifier_length", "63", false),
    fixed("max_index_keys", "32", false),
    fixed("lc_collate", "C", false),
];

/// Finds a setting by name, ignoring case.
pub(crate) fn find(name: &str) -> Option<&'static Setting> {
    let mut all = SETTINGS.iter();
    all.find(|setting| setting.name.eq_ignore_ascii_case(name))
}
