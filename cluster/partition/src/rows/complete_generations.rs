//! Marker rows for the generations that were fully built on this replica. Each marker is written in the batch that
//! completes the build.

use std::collections::BTreeSet;

use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::{Generation, SiteGeneration, SiteId};

use crate::rows::codec::{corrupt, for_each_row};

/// The key prefix of a marker. The site id and the generation number follow it.
const COMPLETE: &[u8] = b"complete/";
/// Reads the set of fully built generations, not counting initial generations.
pub(crate) fn complete_generations(
    rows: &dyn GroupSnapshot,
) -> Result<BTreeSet<SiteGeneration>, StoreError> {
    let mut complete = BTreeSet::new();
    for_each_row(rows, COMPLETE, &mut |key, _| {
        let site = site_of(&key)
            .ok_or_else(|| corrupt(format!("key {key:?} does not name a generation")))?;
        complete.insert(site);
        Ok(())
    })?;
    Ok(complete)
}

pub(crate) fn complete_key(site: SiteGeneration) -> GroupKey {
    let name = format!("{}/{}", site.site, site.generation);
    GroupKey::Group([COMPLETE, name.as_bytes()].concat().into())
}

/// Parses the generation from the key of a marker row.
pub(crate) fn site_of(key: &GroupKey) -> Option<SiteGeneration> {
    let GroupKey::Group(name) = key else {
        return None;
    };
    let name = std::str::from_utf8(name.strip_prefix(COMPLETE)?).ok()?;
    let (site, generation) = name.split_once('/')?;
    Some(SiteGeneration {
        site: SiteId(site.parse().ok()?),
        generation: Generation(generation.parse().ok()?),
    })
}
