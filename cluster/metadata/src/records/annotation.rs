//! Annotations: user-written remarks on a date or instant in a site's timeline.

use jiff::{Timestamp, civil::Date};
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use crate::{
    error::MetadataError,
    fields::check_text,
    records::record::{Record, Stored},
};

/// The maximum length of an annotation's text, in bytes.
const TEXT_BYTES_MAX: usize = 300;
/// The maximum length of an annotation's link, in bytes.
const LINK_BYTES_MAX: usize = 2_000;
/// The length of a date such as `2026-12-21`.
const DATE_BYTES: usize = 10;

/// A remark on a site's timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Annotation {
    /// A date in the site's time zone (`2026-12-21`), or an instant (RFC 3339).
    #[serde(deserialize_with = "date_or_instant")]
    pub at: String,
    /// Plain text.
    pub text: String,
    /// The URL of a web page with more information.
    #[serde(default)]
    pub link: Option<String>,
}

impl Record for Annotation {
    const KIND: &'static str = "annotation";
    const COUNT_MAX: usize = 1_000;

    fn name(&self) -> &str {
        &self.text
    }

    fn check(&self, _others: &[Stored<Self>]) -> Result<(), MetadataError> {
        if self.text.trim().is_empty() {
            return Err(MetadataError::invalid("text", "it is empty"));
        }
        check_text("text", &self.text, TEXT_BYTES_MAX)?;
        let Some(link) = &self.link else {
            return Ok(());
        };
        check_text("link", link, LINK_BYTES_MAX)?;
        // A browser could execute a URL with another scheme, such as `javascript:`.
        let is_web = link.starts_with("https://") || link.starts_with("http://");
        if !is_web || link.contains(char::is_whitespace) {
            let reason = "it must start with https:// or http://";
            return Err(MetadataError::invalid("link", reason));
        }
        Ok(())
    }
}

impl Annotation {
    /// Creates an annotation at a date or an instant.
    ///
    /// # Errors
    /// Fails if `at` is neither.
    pub fn new(at: &str, text: String, link: Option<String>) -> Result<Self, MetadataError> {
        let at = canonical(at)?;
        Ok(Self { at, text, link })
    }
}

/// Returns the canonical form of a date or instant, which any date parser accepts.
fn canonical(text: &str) -> Result<String, MetadataError> {
    let date = (text.len() == DATE_BYTES).then(|| text.parse::<Date>());
    if let Some(Ok(date)) = date {
        return Ok(date.to_string());
    }
    let instant = text.parse::<Timestamp>();
    instant.map(|instant| instant.to_string()).map_err(|_| {
        let reason = "it is neither a date (2026-12-21) nor an instant (RFC 3339)";
        MetadataError::invalid("at", reason)
    })
}

fn date_or_instant<'de, D: Deserializer<'de>>(reader: D) -> Result<String, D::Error> {
    let text = String::deserialize(reader)?;
    canonical(&text).map_err(D::Error::custom)
}
