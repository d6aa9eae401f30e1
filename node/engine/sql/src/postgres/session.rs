//! The caller and the settings of a connection.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use pgwire::messages::startup::ParameterStatus;

use super::time_zone;
use crate::{
    SqlCaller,
    catalog::settings::{self, SETTINGS, STATEMENT_TIMEOUT, Setting, TIME_ZONE},
    engine::{EngineState, StatementRequest},
    error::{Result, SqlErrorKind},
    runtime::Deadline,
    zone_names,
};

/// The maximum length of a setting's value.
const VALUE_BYTES_MAX: usize = 256;

pub(super) struct PostgresSession {
    pub(super) caller: Arc<dyn SqlCaller>,
    /// The settings from connection startup. `values` holds the current ones.
    initial: HashMap<&'static str, String>,
    values: HashMap<&'static str, String>,
    /// Overrides that last until the transaction ends.
    local: HashMap<&'static str, String>,
    /// The values at the start of the transaction, which a rollback restores.
    committed: Option<HashMap<&'static str, String>>,
    /// The values last reported to the client.
    reported: HashMap<&'static str, String>,
}

impl PostgresSession {
    pub(super) fn new(caller: Arc<dyn SqlCaller>, parameters: &BTreeMap<String, String>) -> Self {
        let mut session = Self {
            caller,
            initial: HashMap::new(),
            values: HashMap::new(),
            local: HashMap::new(),
            committed: None,
            reported: HashMap::new(),
        };
        // `-c timezone=Asia/Tokyo`, as in PGOPTIONS.
        let options = parameters
            .get("options")
            .into_iter()
            .flat_map(|it| it.split_whitespace());
        let options = options.filter_map(|it| {
            it.trim_start_matches("--")
                .trim_start_matches("-c")
                .split_once('=')
        });
        let named = parameters
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()));
        for (name, value) in named.chain(options) {
            // Drivers send their machine's time zone automatically. An invalid value is ignored, and the effective one
            // is reported back.
            let _ = session.set(name, Some(value));
        }
        session.initial = session.values.clone();
        session
    }

    /// Sets a value, or restores the initial one for `None`. Unsupported settings are accepted and ignored.
    pub(super) fn set(&mut self, name: &str, value: Option<&str>) -> Result<()> {
        if let Some((name, value)) = self.validate(name, value)? {
            self.local.remove(name);
            self.values.insert(name, value);
        }
        Ok(())
    }

    pub(super) fn set_local(&mut self, name: &str, value: Option<&str>) -> Result<()> {
        self.local.extend(self.validate(name, value)?);
        Ok(())
    }

    pub(super) fn begin_transaction(&mut self) {
        self.committed.get_or_insert_with(|| self.values.clone());
    }

    /// Restores the settings from the start of the transaction.
    pub(super) fn roll_back(&mut self) {
        if let Some(committed) = self.committed.take() {
            self.values = committed;
        }
    }

    pub(super) fn end_transaction(&mut self) {
        self.committed = None;
        self.local.clear();
    }

    fn validate(&self, name: &str, value: Option<&str>) -> Result<Option<(&'static str, String)>> {
        let Some(setting) = settings::find(name).filter(|it| it.is_variable) else {
            return Ok(None);
        };
        let initial = self.initial.get(setting.name).map(String::as_str);
        let value = value.or(initial).unwrap_or(setting.default);
        let value = match setting.name {
            _ if value.len() > VALUE_BYTES_MAX => None,
            TIME_ZONE => time_zone::canonical_name(value),
            STATEMENT_TIMEOUT => parse_duration(value).map(|_| value.to_owned()),
            _ => Some(value.to_owned()),
        };
        let value = value.ok_or_else(|| {
            SqlErrorKind::Invalid.error(format!(
                "invalid value for {}; use a name such as Europe/Berlin for a time zone, or a value such as \
                 30s for a duration",
                setting.name
            ))
        })?;
        Ok(Some((setting.name, value)))
    }

    pub(super) fn reset(&mut self) {
        self.values = self.initial.clone();
    }

    /// Returns a setting's canonical name and its value.
    pub(super) fn show(&self, name: &str) -> Result<(&'static str, &str)> {
        let unknown = || SqlErrorKind::Unknown.error(format!("unknown setting {name:?}"));
        let setting = settings::find(name).ok_or_else(unknown)?;
        Ok((setting.name, self.value(setting)))
    }

    /// Returns the name and value of every setting.
    pub(super) fn all(&self) -> impl Iterator<Item = (&'static str, &str)> {
        SETTINGS
            .iter()
            .map(|setting| (setting.name, self.value(setting)))
    }

    /// Returns the changed settings that have not been reported to the client, and marks them as reported.
    pub(super) fn take_changed_settings(&mut self) -> Vec<ParameterStatus> {
        let mut changed = Vec::new();
        for setting in SETTINGS.iter().filter(|it| it.is_reported) {
            let value = self.value(setting).to_owned();
            if self.reported.insert(setting.name, value.clone()).as_ref() != Some(&value) {
                changed.push(ParameterStatus::new(setting.name.to_owned(), value));
            }
        }
        changed
    }

    pub(super) fn statement_request(&self, shared: &EngineState, sql: String) -> StatementRequest {
        let value = |name| self.show(name).map_or("", |(_, value)| value);
        let timeout = parse_duration(value(STATEMENT_TIMEOUT)).filter(|timeout| !timeout.is_zero());
        let duration_max = shared.options.duration_max;
        StatementRequest {
            sql,
            returns_durations: false,
            caller: Arc::clone(&self.caller),
            zone: zone_names::to_arrow(value(TIME_ZONE)).into(),
            deadline: Deadline::after(
                timeout.map_or(duration_max, |timeout| timeout.min(duration_max)),
            ),
        }
    }

    fn value(&self, setting: &Setting) -> &str {
        let value = self
            .local
            .get(setting.name)
            .or(self.values.get(setting.name));
        value.map_or(setting.default, String::as_str)
    }
}

/// Parses a duration such as `500` (milliseconds), `30s` or `2min`.
fn parse_duration(text: &str) -> Option<Duration> {
    let milliseconds = text.parse().ok().map(Duration::from_millis);
    milliseconds.or_else(|| text.parse::<jiff::SignedDuration>().ok()?.try_into().ok())
}
