//! Errors of rule sets.

/// An error in a rule set. `path` locates the rule, as in `channels[2].source[0]`, with indexes starting at 0.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleSetError {
    /// A list has more entries than allowed.
    #[error("{path} has {found} entries, at most {max} are allowed")]
    TooMany {
        /// The path of the list.
        path: String,
        /// The number of entries.
        found: usize,
        /// The maximum number of entries.
        max: usize,
    },
    /// A required value is empty.
    #[error("{path} is empty")]
    Empty {
        /// The path of the value.
        path: String,
    },
    /// A string is longer than allowed.
    #[error("{path} has {found} bytes, at most {max} are allowed")]
    TooLong {
        /// The path of the value.
        path: String,
        /// Its length in bytes.
        found: usize,
        /// The maximum number of entries.
        max: usize,
    },
    /// A pattern is invalid.
    #[error("{path}: {message}")]
    Pattern {
        /// The path of the pattern.
        path: String,
        /// The reason.
        message: String,
    },
    /// A value is out of range.
    #[error("{path} is {found}, expected {allowed}")]
    OutOfRange {
        /// The path of the value.
        path: String,
        /// The value found.
        found: String,
        /// A description of the allowed values.
        allowed: String,
    },
    /// The encoded rule set is too large.
    #[error("the rule set takes {found} bytes, at most {max} are allowed")]
    TooLarge {
        /// Its encoded size in bytes.
        found: usize,
        /// The maximum size in bytes.
        max: usize,
    },
    /// The rule set was written by a newer binary.
    #[error("the rule set has version {found}, but this binary supports versions up to {known}")]
    Newer {
        /// The version found.
        found: u8,
        /// The newest supported version.
        known: u8,
    },
    /// The bytes are not an encoded rule set.
    #[error("the rule set cannot be decoded: {message}")]
    Malformed {
        /// A description of the problem.
        message: String,
    },
}

/// Fails if a list is too long.
pub(super) fn check_list_len(path: &str, found: usize, max: usize) -> Result<(), RuleSetError> {
    if found > max {
        Err(RuleSetError::TooMany {
            path: path.to_owned(),
            found,
            max,
        })
    } else {
        Ok(())
    }
}

/// Fails if a string is empty or too long.
pub(super) fn check_text_len(path: &str, text: &str, max: usize) -> Result<(), RuleSetError> {
    if text.is_empty() {
        return Err(RuleSetError::Empty {
            path: path.to_owned(),
        });
    }
    if text.len() > max {
        Err(RuleSetError::TooLong {
            path: path.to_owned(),
            found: text.len(),
            max,
        })
    } else {
        Ok(())
    }
}
