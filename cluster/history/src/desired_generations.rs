//! The desired generations of sites.

use bytes::Bytes;
use ringtail_proto::{Generation, SiteGeneration, SiteId};

/// The generations that the ring's administrators have requested for each site. This view may be stale.
pub trait DesiredGenerations: Send + Sync + 'static {
    /// Returns the sites whose generations may have to change. It may omit those of groups that this node does not lead.
    fn sites(&self) -> Vec<SiteId>;

    /// Returns the desired generations of a site.
    fn for_site(&self, site: SiteId) -> Option<DesiredSiteState>;

    /// Returns true if the build of this generation is paused.
    fn is_paused(&self, site: SiteGeneration) -> bool;
}

/// The desired generations of one site.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DesiredSiteState {
    /// The id of the site.
    pub site: SiteId,
    /// The highest generation number ever assigned. Higher numbers are unknown to this view.
    pub last: Generation,
    /// The generations sorted by number. A generation that was removed from this list never returns.
    pub generations: Vec<DesiredGeneration>,
    /// Whether the site is deleted and must never have a generation again.
    pub is_deleted: bool,
}

/// A generation that a site should have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredGeneration {
    /// The generation number.
    pub generation: Generation,
    /// The encoded rules.
    pub rules: Bytes,
}
