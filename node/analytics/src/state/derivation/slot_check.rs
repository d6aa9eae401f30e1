//! The check that a replay would assign the same slots to property keys as the base generation did.

use std::{ops::ControlFlow, sync::Arc};

use ringtail_proto::{LogIndex, Text, UnixMillis};

use super::{
    DeriveError, HistoryItem, HistoryReader,
    excerpt::{NO_ROWS, select_events},
};
use crate::{AppliedSettings, CompiledRules, ExpiryBounds, GenerationState, SiteState};

/// Follows the history from its start until the keys in question have appeared. Undeclared keys get their slots in
/// order of appearance, and stored rows refer to slots.
pub struct SlotCheck {
    /// A state that counts only the events with a new key.
    state: GenerationState,
    /// The base generation's keys, up to the last one whose slot can change.
    expected: Vec<Text>,
}

impl SlotCheck {
    /// Returns `None` if no slot can change. After an expiry, any slot can change.
    pub(super) fn new(
        base: &SiteState,
        rules: &Arc<CompiledRules>,
        last_erased_slot: Option<u8>,
    ) -> Option<Self> {
        let mut expected = base.settings.property_keys.clone();
        if base.expiry.applied == ExpiryBounds::NONE {
            expected.truncate(usize::from(last_erased_slot?) + 1);
        }
        (expected.len() > AppliedSettings::PROPERTY_KEYS_DECLARED_MAX).then(|| Self {
            state: GenerationState::new(base.site, Some(Arc::clone(rules))),
            expected,
        })
    }

    /// Ends the check.
    ///
    /// # Errors
    ///
    /// Fails if a key would get another slot or none.
    pub fn finish(self) -> Result<(), DeriveError> {
        let found = self.state.state().settings.property_keys.iter();
        let declared = AppliedSettings::PROPERTY_KEYS_DECLARED_MAX;
        let found = found.take(self.expected.len()).skip(declared);
        match found.eq(self.expected.iter().skip(declared)) {
            true => Ok(()),
            false => Err(DeriveError::Unsupported("property keys change their slots")),
        }
    }
}

impl HistoryReader for SlotCheck {
    fn read(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<ControlFlow<()>, DeriveError> {
        match item {
            HistoryItem::Command(command) => {
                self.state
                    .apply_command(index, leader_time, command, &NO_ROWS)?;
            }
            HistoryItem::Events { batch, events, .. } => {
                let settings = &self.state.state().settings;
                let selected = select_events(events, |_, event| {
                    let keys = event.properties.iter();
                    keys.filter_map(|property| batch.texts.get(property.key as usize))
                        .any(|key| settings.can_add_property_key(key))
                });
                self.state
                    .apply_events(index, leader_time, batch, &selected, &NO_ROWS)?;
            }
        }
        Ok(
            match self.state.state().settings.property_keys.len() < self.expected.len() {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            },
        )
    }
}
