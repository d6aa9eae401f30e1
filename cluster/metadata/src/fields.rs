//! Validation of single fields, shared by commands and records.

use std::sync::Arc;

use crate::{
    domain::{DOMAIN_BYTES_MAX, Domain, fault_of},
    error::MetadataError,
};

/// Bytes of the names of goals, keys, property keys and parameters.
pub const NAME_BYTES_MAX: usize = 120;

pub(crate) fn name_is_given(field: &str, name: &str) -> Result<(), MetadataError> {
    if name.trim().is_empty() {
        return Err(MetadataError::invalid(field, "it is empty"));
    }
    text_fits(field, name, NAME_BYTES_MAX)
}

pub(crate) fn text_fits(field: &str, text: &str, bytes_max: usize) -> Result<(), MetadataError> {
    if text.len() > bytes_max {
        let reason = format!("it has {} bytes, {bytes_max} are allowed", text.len());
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

pub(crate) fn list_fits(field: &str, length: usize, max: usize) -> Result<(), MetadataError> {
    if length > max {
        let reason = format!("there are {length}, {max} are allowed");
        return Err(MetadataError::invalid(field, reason));
    }
    Ok(())
}

impl Domain {
    /// Parses what an administrator typed.
    ///
    /// # Errors
    /// [`MetadataError::InvalidDomain`] with the reason.
    pub fn parse(text: &str) -> Result<Self, MetadataError> {
        let name = Self::normalise(text);
        match fault_of(&name) {
            None => Ok(Self(Arc::from(name.as_ref()))),
            Some(reason) => Err(MetadataError::InvalidDomain {
                domain: text.chars().take(DOMAIN_BYTES_MAX).collect(),
                reason: reason.to_owned(),
            }),
        }
    }
}
