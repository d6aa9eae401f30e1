//! The check that a node supports the ring's feature level.

use ringtail_metadata::{FEATURE_LEVEL, MetadataView};

use crate::error::{MembershipError, MembershipErrorKind};

/// Fails if `level` is below the level that the ring already uses, because the node would misread the log.
pub fn check_feature_level(
    metadata_view: &MetadataView,
    level: u32,
) -> Result<(), MembershipError> {
    let needed = metadata_view.feature_gate();
    if level >= needed {
        return Ok(());
    }
    if needed > FEATURE_LEVEL {
        let message = format!(
            "the ring uses feature level {needed}, but this binary supports up to {FEATURE_LEVEL}; use a \
             newer ringtail"
        );
        return Err(MembershipError::damaged(message));
    }
    let message = format!(
        "feature_level_max is {level}, but the ring already uses level {needed} and cannot be downgraded; \
         unset feature_level_max"
    );
    Err(MembershipError::new(MembershipErrorKind::Usage, message))
}
