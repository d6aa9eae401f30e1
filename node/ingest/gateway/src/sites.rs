//! The gateway's view of the metadata: sites by domain or source, and keys by secret.

use std::sync::Arc;

use ringtail_proto::{SiteId, UnixMillis, Vendor};

use crate::SiteRules;

/// The number of parent domains in which the site of a page is looked up.
const PARENT_DOMAINS_MAX: usize = 8;

/// Looks up sites and keys. It is called for every request and must respond from memory.
pub trait SiteLookup: Send + Sync + 'static {
    /// Returns the rules of the site with this domain, ignoring case.
    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>>;

    /// Returns the rules of the site with this id.
    fn rules_by_id(&self, site: SiteId) -> Option<Arc<SiteRules>>;

    /// Returns the source of `site` with this public id. Without a site, returns that of the site that had the id
    /// first, unless another team uses the id too.
    fn source(&self, vendor: Vendor, public_id: &str, site: Option<SiteId>) -> Option<SourceMatch>;

    /// Returns the site that had this public id first, without checking which other sites use it.
    fn first_site(&self, vendor: Vendor, public_id: &str) -> Option<SiteId>;

    /// Returns true if the server has another tenant than this site's team.
    fn has_other_teams(&self, site: SiteId) -> bool;

    /// Returns the site of the source with this secret. `public_id` matters only if the protocol sends both.
    fn site_of_secret(&self, vendor: Vendor, public_id: &str, secret: &str) -> Option<SiteId>;

    /// Returns who has proved control of a host, as seen from a site.
    fn proof_of(&self, _host: &str, _site: SiteId) -> HostProof {
        HostProof::None
    }

    /// Returns true if no site has ever been added.
    fn is_empty(&self) -> bool;

    /// Returns the permissions of the key with this secret.
    ///
    /// # Errors
    ///
    /// Returns a message for the client if the secret is rejected.
    fn key(&self, secret: &str, now: UnixMillis) -> Result<KeyGrant, String>;
}

/// The team that has proved control of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostProof {
    /// No team has, or the site belongs to the operator and needs no proof.
    None,
    /// The team of the site.
    OwnTeam,
    /// Another team.
    OtherTeam,
}

/// The result of looking up a vendor's id.
#[derive(Clone, Debug)]
pub struct SourceMatch {
    /// The site that the source belongs to.
    pub site: Arc<SiteRules>,
    /// True if the source has a secret.
    pub has_secret: bool,
}

/// Returns the source to which an event with a vendor's id goes. `sender` is the site that its secret or key belongs
/// to, and `host` is the host of its page.
///
/// Unrelated sites can have the same [local id](Vendor::has_local_ids), and no team may receive another's events.
pub(crate) fn find_source(
    sites: &dyn SiteLookup,
    vendor: Vendor,
    public_id: &str,
    sender: Option<SiteId>,
    host: &str,
) -> Option<SourceMatch> {
    let source_of = |site| sites.source(vendor, public_id, site);
    if !vendor.has_local_ids() {
        return sender
            .and_then(|site| source_of(Some(site)))
            .or_else(|| find_by_proof(sites, host, source_of));
    }
    if let Some(site) = sender.or_else(|| Some(sites.rules(host)?.id())) {
        return source_of(Some(site));
    }
    let parent = parent_domains(host).find_map(|domain| Some(sites.rules(domain)?.id()));
    if let Some(source) = parent.and_then(|site| source_of(Some(site))) {
        return Some(source);
    }
    // An event without a page of the first site may be that of a deleted site, or of one that has not added the id yet.
    let first = sites.rules_by_id(sites.first_site(vendor, public_id)?)?;
    let is_own_page = parent.is_none() && first.owns_host(&host.to_ascii_lowercase());
    if !is_own_page && sites.has_other_teams(first.id()) {
        return None;
    }
    // This lookup comes last, because it scans all shared sources.
    source_of(None).filter(|source| source.site.id() == first.id())
}

/// Returns the source for an id that its vendor issues only once. Anyone can add a public id first, so the events of a proved
/// host go only to the team with the proof, or to the site that has that host.
fn find_by_proof(
    sites: &dyn SiteLookup,
    host: &str,
    source_of: impl Fn(Option<SiteId>) -> Option<SourceMatch>,
) -> Option<SourceMatch> {
    let first = source_of(None);
    if first.as_ref().is_some_and(|it| {
        it.site.domain() == host || sites.proof_of(host, it.site.id()) == HostProof::None
    }) {
        return first;
    }
    let is_proved = |site| sites.proof_of(host, site) == HostProof::OwnTeam;
    let names = [host].into_iter().chain(parent_domains(host));
    let mut of_host = names
        .filter_map(|name| Some(sites.rules(name)?.id()))
        .peekable();
    let nearest = of_host.peek().copied();
    of_host
        .filter(|site| is_proved(*site))
        .find_map(|site| source_of(Some(site)))
        .or_else(|| first.filter(|it| nearest == Some(it.site.id()) || is_proved(it.site.id())))
}

/// Returns the domains above a host, nearest first and without the top-level domain.
fn parent_domains(host: &str) -> impl Iterator<Item = &str> {
    let parents = std::iter::successors(Some(host), |name| Some(name.split_once('.')?.1));
    let parents = parents.skip(1).take(PARENT_DOMAINS_MAX);
    parents.filter(|domain| domain.contains('.'))
}

/// Splits a site name of the form `VENDOR:ID`, which names a source instead of a domain.
pub(crate) fn split_source_name(name: &str) -> Option<(Vendor, &str)> {
    let (vendor, public_id) = name.split_once(':')?;
    // The number of a property is meant for readers.
    let vendor = Vendor::from_name(vendor).filter(|vendor| *vendor != Vendor::Ga4Property)?;
    Some((vendor, public_id))
}

/// Returns the host of a URL without validating it. The URL may have the escaped slashes of JSON.
pub(crate) fn host_of(url: &str) -> &str {
    let parts = url.split_once("://").or_else(|| url.split_once(r":\/\/"));
    let rest = parts.map_or(url, |(_, rest)| rest);
    let authority = rest.split(['/', '\\', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    host.split(':').next().unwrap_or_default()
}

/// A key's permissions for writing events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyGrant {
    /// True for write and admin keys.
    pub may_write: bool,
    /// The only site that the key applies to, or `None` for all sites.
    pub site: Option<SiteId>,
}

impl KeyGrant {
    /// Returns true if the key may write events for this site.
    #[must_use]
    pub fn permits_writing(self, site: SiteId) -> bool {
        self.may_write && self.site.is_none_or(|only| only == site)
    }
}
