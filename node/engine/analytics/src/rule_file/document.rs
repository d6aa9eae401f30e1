//! The schema of a rule file. Unknown keys are rejected.

use serde::Deserialize;

use super::string_list::StringList;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Document {
    pub(crate) bots: Option<Bots>,
    #[serde(default)]
    pub(crate) channels: Vec<Channel>,
    #[serde(default)]
    pub(crate) pages: Vec<Page>,
    #[serde(default)]
    pub(crate) settings: Settings,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Bots {
    #[serde(default)]
    pub(crate) are: StringList,
    #[serde(default)]
    pub(crate) are_not: StringList,
    #[serde(default)]
    pub(crate) others: Others,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Others {
    #[default]
    Keep,
    Count,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Channel {
    pub(crate) channel: String,
    #[serde(default)]
    pub(crate) source: StringList,
    #[serde(default)]
    pub(crate) medium: StringList,
    #[serde(default)]
    pub(crate) referrer_host: StringList,
    #[serde(default)]
    pub(crate) campaign: StringList,
    #[serde(default)]
    pub(crate) was: StringList,
}

/// A page rewrite. Exactly one field must be set, except that `replace` also needs `with`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Page {
    pub(crate) replace: Option<String>,
    pub(crate) with: Option<String>,
    pub(crate) lower_case: Option<bool>,
    pub(crate) drop_trailing_slash: Option<bool>,
    pub(crate) drop_prefix: Option<String>,
    pub(crate) drop_query: Option<bool>,
    pub(crate) decode: Option<bool>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    pub(crate) visit_timeout_minutes: Option<u32>,
    pub(crate) keep_source: Option<bool>,
    pub(crate) timezone: Option<String>,
    pub(crate) goals: Option<Vec<Goal>>,
}

/// A goal. Exactly one of `event` and `page` must be set.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Goal {
    pub(crate) name: String,
    pub(crate) event: Option<String>,
    pub(crate) page: Option<String>,
}
