//! Who is connected, and what they have set.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use datafusion::arrow::array::timezone::Tz;
use pgwire::messages::startup::ParameterStatus;

use crate::{
    Caller,
    catalog::settings::{self, SETTINGS, STATEMENT_TIMEOUT, Setting, TIME_ZONE},
    engine::{Question, Shared},
    error::{Kind, Result},
    runtime::Deadline,
};

/// Of the value of a setting.
const VALUE_BYTES_MAX: usize = 256;

pub(super) struct Session {
    caller: Arc<dyn Caller>,
    /// What the client said when it connected, and since.
    initial: HashMap<&'static str, String>,
    values: HashMap<&'static str, String>,
    /// What holds instead until the transaction ends.
    local: HashMap<&'static str, String>,
    /// What the client was told last.
    reported: HashMap<&'static str, String>,
}

impl Session {
    pub(super) fn new(caller: Arc<dyn Caller>, parameters: &BTreeMap<String, String>) -> Self {
        let mut session = Self {
            caller,
            initial: HashMap::new(),
            values: HashMap::new(),
            local: HashMap::new(),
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
            // A driver sends its machine's zone unasked. It is told which one holds.
            let _ = session.set(name, Some(value));
        }
        session.initial = session.values.clone();
        session
    }

    /// None is the value at the beginning. Settings without a meaning here are taken and forgotten.
    pub(super) fn set(&mut self, name: &str, value: Option<&str>) -> Result<()> {
        if let Some((name, value)) = self.checked(name, value)? {
            self.local.remove(name);
            self.values.insert(name, value);
        }
        Ok(())
    }

    pub(super) fn set_local(&mut self, name: &str, value: Option<&str>) -> Result<()> {
        self.local.extend(self.checked(name, value)?);
        Ok(())
    }

    pub(super) fn end_transaction(&mut self) {
        self.local.clear();
    }

    fn checked(&self, name: &str, value: Option<&str>) -> Result<Option<(&'static str, String)>> {
        let Some(setting) = settings::named(name).filter(|it| it.is_variable) else {
            return Ok(None);
        };
        let initial = self.initial.get(setting.name).map(String::as_str);
        let value = value.or(initial).unwrap_or(setting.default);
        let value = match setting.name {
            _ if value.len() > VALUE_BYTES_MAX => None,
            TIME_ZONE if value.eq_ignore_ascii_case(setting.default) => Some(setting.default),
            // Postgres would read `+02:00` as west of Greenwich.
            TIME_ZONE if value.starts_with(['+', '-']) => None,
            TIME_ZONE => value.parse::<Tz>().ok().map(|_| value),
            STATEMENT_TIMEOUT => duration(value).map(|_| value),
            _ => Some(value),
        };
        let value = value.ok_or_else(|| {
            Kind::Invalid.error(format!(
                "{} does not take this value; zones go by names like Europe/Berlin, times like 30s",
                setting.name
            ))
        })?;
        Ok(Some((setting.name, value.to_owned())))
    }

    pub(super) fn reset(&mut self) {
        self.values = self.initial.clone();
    }

    /// A setting's name and value.
    pub(super) fn show(&self, name: &str) -> Result<(&'static str, &str)> {
        let unknown = || Kind::Unknown.error(format!("there is no setting {name:?}"));
        let setting = settings::named(name).ok_or_else(unknown)?;
        Ok((setting.name, self.value(setting)))
    }

    /// The settings of which the client has not been told since they changed.
    pub(super) fn news(&mut self) -> Vec<ParameterStatus> {
        let mut news = Vec::new();
        for setting in SETTINGS.iter().filter(|it| it.is_reported) {
            let value = self.value(setting).to_owned();
            if self.reported.insert(setting.name, value.clone()).as_ref() != Some(&value) {
                news.push(ParameterStatus::new(setting.name.to_owned(), value));
            }
        }
        news
    }

    pub(super) fn question(&self, shared: &Shared, sql: String) -> Question {
        let value = |name| self.show(name).map_or("", |(_, value)| value);
        let own = duration(value(STATEMENT_TIMEOUT)).filter(|own| !own.is_zero());
        let most = shared.options.duration_max;
        Question {
            sql,
            caller: Arc::clone(&self.caller),
            zone: value(TIME_ZONE).into(),
            deadline: Deadline::after(own.map_or(most, |own| own.min(most))),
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

/// `500` milliseconds, `30s`, `2min`.
fn duration(text: &str) -> Option<Duration> {
    let milliseconds = text.parse().ok().map(Duration::from_millis);
    milliseconds.or_else(|| text.parse::<jiff::SignedDuration>().ok()?.try_into().ok())
}
