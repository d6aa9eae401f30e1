//! A node has to know what its ring writes.

use ringtail_metadata::{MetadataView, FEATURE_LEVEL};

use crate::error::{MembershipError, MembershipErrorKind};

/// Refuses a node that knows, or admits to know, less than has been written: it would misread the log.
pub fn check_feature_level(directory: &MetadataView, level: u32) -> Result<(), MembershipError> {
    let needed = directory.feature_gate();
    if level >= needed {
        return Ok(());
    }
    if needed > FEATURE_LEVEL {
        let message = format!(
            "the ring uses features up to level {needed}, this binary knows {FEATURE_LEVEL}: use a newer ringtail"
        );
        return Err(MembershipError::damaged(message));
    }
    let message = format!(
        "feature_level_max is {level}, and the ring uses features up to level {needed} already, which cannot be taken \
         back: leave feature_level_max out"
    );
    Err(MembershipError::new(MembershipErrorKind::Usage, message))
}
