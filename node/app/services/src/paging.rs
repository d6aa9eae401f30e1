//! Pages of lists whose entries have a unique text as their cursor.

use ringtail_api_model::PageParameters;

use crate::{admin::page_size, error::ApiError};

const COUNT_DEFAULT: usize = 100;
const COUNT_MAX: usize = 1_000;
/// No domain, email address or name is longer.
const TEXT_BYTES_MAX: usize = 320;

/// The validated parameters of a page.
pub(crate) struct PageRequest {
    /// The search text in lower case, or an empty string.
    pub(crate) search: String,
    /// The cursor of the previous page's last entry, or an empty string.
    pub(crate) after: String,
    pub(crate) count: usize,
}

impl PageRequest {
    pub(crate) fn new(parameters: &PageParameters) -> Result<Self, ApiError> {
        Self::with_limits(parameters, COUNT_DEFAULT, COUNT_MAX)
    }

    pub(crate) fn with_limits(
        parameters: &PageParameters,
        default: usize,
        max: usize,
    ) -> Result<Self, ApiError> {
        let text = |name: &str, text: &Option<String>| match text.clone().unwrap_or_default() {
            text if text.len() <= TEXT_BYTES_MAX => Ok(text),
            _ => Err(ApiError::invalid(format!(
                "{name} is longer than {TEXT_BYTES_MAX} bytes"
            ))),
        };
        Ok(Self {
            search: text("search", &parameters.search)?.trim().to_lowercase(),
            after: text("after", &parameters.after)?,
            count: page_size(parameters.limit, default, max)?,
        })
    }

    /// Sorts the entries by cursor, and returns those of this page together with the cursor for the next page.
    pub(crate) fn select<T>(
        &self,
        entries: impl IntoIterator<Item = T>,
        cursor: impl Fn(&T) -> String,
    ) -> (Vec<T>, Option<String>) {
        let entries = entries.into_iter().map(|entry| (cursor(&entry), entry));
        let mut entries: Vec<_> = entries.filter(|(cursor, _)| *cursor > self.after).collect();
        entries.sort_unstable_by(|left, right| left.0.cmp(&right.0));
        let has_more = entries.len() > self.count;
        entries.truncate(self.count);
        let next = entries
            .last()
            .filter(|_| has_more)
            .map(|(cursor, _)| cursor.clone());
        (entries.into_iter().map(|(_, entry)| entry).collect(), next)
    }
}
