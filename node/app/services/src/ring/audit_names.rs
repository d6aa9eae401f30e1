//! Resolves the ids in an entry of the audit log.

use std::collections::BTreeMap;

use ringtail_accounts::{Team, User};
use ringtail_proto::SiteId;

use crate::access::AccessControl;

/// Returns the current name for each mention such as `site 7`, `team 4` or `user 12`.
pub(super) fn names_in(access: &AccessControl, text: &str) -> BTreeMap<String, String> {
    let (directory, words) = (access.directory(), text.split([' ', '"', ':', ',']));
    let names = words.clone().zip(words.skip(1)).filter_map(|(kind, id)| {
        let id = id.parse().ok()?;
        let name = match kind {
            "site" => access.metadata_view.site(SiteId(id))?.domain.to_string(),
            "team" => directory.get::<Team>(id)?.record.name,
            "user" => directory.get::<User>(id)?.record.email.to_string(),
            _ => return None,
        };
        Some((format!("{kind} {id}"), name))
    });
    names.collect()
}
