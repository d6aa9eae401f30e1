//! A site's settings in the form that its partition's log stores.

use bytes::Bytes;
use ringtail_proto::{SiteId, stored};

use crate::{
    error::MetadataError,
    site::{GoalCondition, Site, SiteGoal, zone},
};

/// Settings that are waiting to be delivered to a partition's log.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub struct SettingsPush {
    pub site: SiteId,
    /// The revision of the settings, for [`crate::Metadata::confirm_settings_delivered`].
    pub revision: u64,
    /// The command for the site's partition.
    pub command: stored::SiteCommand,
}

/// Builds the command that delivers all of a site's settings to its partition.
///
/// # Errors
/// Fails if the site's time zone is not in this binary's database.
pub fn settings_of(site: &Site) -> Result<SettingsPush, MetadataError> {
    let options = &site.settings;
    let settings = stored::SiteSettings {
        revision: options.revision,
        timezone: Bytes::copy_from_slice(site.timezone.as_bytes()),
        transitions: zone::transitions(&site.timezone)?,
        visit_timeout_minutes: u32::from(options.visit_timeout_minutes),
        goals: options.goals.iter().map(stored_goal).collect(),
        property_keys: options.property_keys.iter().map(bytes_of).collect(),
        sketch_key: options.sketch_key,
        keeps_source: site.keeps_source,
        ..stored::SiteSettings::default()
    };
    Ok(SettingsPush {
        site: site.id,
        revision: options.revision,
        command: stored::SiteCommand {
            site: site.id.0,
            change: Some(stored::site_command::Change::Settings(settings)),
        },
    })
}

fn stored_goal(goal: &SiteGoal) -> stored::Goal {
    use stored::goal::Condition;
    stored::Goal {
        id: goal.id.0,
        name: bytes_of(&goal.name),
        since_ms: goal.since.0,
        condition: Some(match &goal.condition {
            GoalCondition::EventName(name) => Condition::EventName(bytes_of(name)),
            GoalCondition::PagePattern(pattern) => Condition::PagePattern(bytes_of(pattern)),
        }),
    }
}

fn bytes_of(text: &String) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}
