//! Validation of single fields, shared by commands and records.

use std::sync::Arc;

use crate::{
    domain::{DOMAIN_BYTES_MAX, Domain, invalid_reason},
    error::MetadataError,
};

/// The maximum length in bytes of the names of goals, keys, property keys and parameters.
pub const NAME_BYTES_MAX: usize = 120;

/// Checks a required display name.
///
/// # Errors
/// Fails if the name is empty or too long, or has control characters.
pub fn check_name(field: &str, name: &str) -> Result<(), MetadataError> {
    if name.trim().is_empty() {
        return Err(MetadataError::invalid(field, "it is empty"));
    }
    check_text(field, name, NAME_BYTES_MAX)
}

/// Checks one line of text.
///
/// # Errors
/// Fails if the text is too long or has control characters.
pub fn check_text(field: &str, text: &str, bytes_max: usize) -> Result<(), MetadataError> {
    if text.len() > bytes_max {
        let reason = format!("it has {} bytes; the maximum is {bytes_max}", text.len());
        return Err(MetadataError::invalid(field, reason));
    }
    if text.chars().any(char::is_control) {
        return Err(MetadataError::invalid(
            field,
            "it contains control characters",
        ));
    }
    Ok(())
}

pub(crate) fn check_list_length(
    field: &str,
    length: usize,
    max: usize,
) -> Result<(), MetadataError> {
    if length > max {
        let reason = format!("there are {length}; the maximum is {max}");
        return Err(MetadataError::invalid(field, reason));
    }
    Ok(())
}

impl Domain {
    /// Parses a domain that an administrator typed.
    ///
    /// # Errors
    /// Fails with [`MetadataError::InvalidDomain`], which contains the reason.
    pub fn parse(text: &str) -> Result<Self, MetadataError> {
        let name = Self::normalise(text);
        match invalid_reason(&name) {
            None => Ok(Self(Arc::from(name.as_ref()))),
            Some(reason) => Err(MetadataError::InvalidDomain {
                domain: text.chars().take(DOMAIN_BYTES_MAX).collect(),
                reason: reason.to_owned(),
            }),
        }
    }
}
