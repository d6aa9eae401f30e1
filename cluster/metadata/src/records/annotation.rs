//! Annotations: what happened at a site on a day or at an instant.

use jiff::{Timestamp, civil::Date};
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use crate::{
    error::MetadataError,
    fields::text_fits,
    records::record::{Record, Recorded},
};

/// Bytes of what an annotation says.
const TEXT_BYTES_MAX: usize = 300;
/// Bytes of the address that an annotation leads to.
const LINK_BYTES_MAX: usize = 2_000;
/// `2026-12-21`.
const DATE_BYTES: usize = 10;

/// A note on the line of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Annotation {
    /// A date of the site's zone (`2026-12-21`), or an instant (RFC 3339).
    #[serde(deserialize_with = "date_or_instant")]
    pub at: String,
    /// Plain text.
    pub text: String,
    /// Where there is more about it: a page on the web.
    #[serde(default)]
    pub link: Option<String>,
}

impl Record for Annotation {
    const KIND: &'static str = "annotation";
    const COUNT_MAX: usize = 1_000;

    fn name(&self) -> &str {
        &self.text
    }

    fn check(&self, _others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        if self.text.trim().is_empty() {
            return Err(MetadataError::invalid("text", "it is empty"));
        }
        text_fits("text", &self.text, TEXT_BYTES_MAX)?;
        let Some(link) = &self.link else {
            return Ok(());
        };
        text_fits("link", link, LINK_BYTES_MAX)?;
        // A browser would run an address of another kind.
        let is_web = link.starts_with("https://") || link.starts_with("http://");
        if !is_web || link.contains(char::is_whitespace) {
            let reason = "it has to begin with https:// or http://";
            return Err(MetadataError::invalid("link", reason));
        }
        Ok(())
    }
}

impl Annotation {
    /// An annotation at a date or an instant.
    ///
    /// # Errors
    /// When `at` is neither.
    pub fn new(at: &str, text: String, link: Option<String>) -> Result<Self, MetadataError> {
        let at = canonical(at)?;
        Ok(Self { at, text, link })
    }
}

/// One spelling for each, which every reader of dates knows.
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
