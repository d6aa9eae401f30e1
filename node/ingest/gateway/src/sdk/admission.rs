//! Finds the site that an SDK's id or secret names, and decides whether the sender is trusted.

use std::{borrow::Cow, sync::Arc};

use ringtail_proto::{DropReason, SecretPlacement, SiteId, Vendor};

use super::{Value, base64_text};
use crate::{
    Gateway, RequestContext, SiteRules,
    agents::truncate,
    sites::{find_source, host_of},
};

/// The maximum length of an id or a secret. Longer ones match no source.
const TOKEN_BYTES_MAX: usize = 1_024;
/// The number of bytes of an unknown token that are shown. The token may be a mistyped secret.
const TOKEN_BYTES_SHOWN: usize = 8;

/// The values with which an event names its site.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Credential<'a> {
    /// The public id. In a protocol with a single token, it may instead be a secret or a write key.
    pub(crate) token: Value<'a>,
    /// A source's secret or a write key, in a protocol that has a separate place for it.
    pub(crate) secret: Value<'a>,
    /// The event's page, if several sites can have the same id.
    pub(crate) url: Value<'a>,
}

/// A site to which a sender may send.
pub(crate) struct Admission {
    pub(crate) site: Arc<SiteRules>,
    pub(crate) is_trusted: bool,
}

/// The reason why a credential admits no events.
pub(crate) enum Refusal {
    /// The token, in the form `VENDOR:TOKEN` and possibly shortened, names no site.
    UnknownSource(String),
    WrongSecret(Arc<SiteRules>),
}

impl<'a> Credential<'a> {
    pub(crate) fn token(token: Value<'a>) -> Self {
        Self {
            token,
            ..Self::default()
        }
    }

    /// Returns a key that is equal for equal credentials.
    pub(super) fn key(self) -> [&'a str; 3] {
        [self.token.raw(), self.secret.raw(), host_of(self.url.raw())]
            .map(|text| truncate(text, TOKEN_BYTES_MAX))
    }
}

impl Refusal {
    pub(crate) const fn reason(&self) -> DropReason {
        match self {
            Self::UnknownSource(_) => DropReason::UnknownSite,
            Self::WrongSecret(_) => DropReason::WrongSecret,
        }
    }

    pub(crate) fn message(&self) -> String {
        match self {
            Self::UnknownSource(name) => {
                format!("{name:?} is neither a source nor a write key of a single site")
            }
            Self::WrongSecret(_) => {
                "the secret is neither that of the source nor a write key of its site".to_owned()
            }
        }
    }
}

impl Gateway {
    /// Returns the site that a credential names.
    pub(crate) fn admit_credential(
        &self,
        vendor: Vendor,
        credential: Credential<'_>,
        context: &RequestContext<'_>,
    ) -> Result<Admission, Refusal> {
        let (sites, now) = (&self.enricher.sites, self.enricher.clock.now());
        let [token, secret] = [credential.token, credential.secret].map(|value| {
            if value.raw().len() <= TOKEN_BYTES_MAX {
                value.text()
            } else {
                Cow::Borrowed("(too long)")
            }
        });
        let (token, secret) = (token.trim(), secret.trim());
        let placement = vendor.secret_placement();
        let site_of_key = |secret: &str| {
            let grant = (!secret.is_empty()).then(|| sites.key(secret, now).ok());
            grant.flatten().filter(|grant| grant.may_write)?.site
        };
        let sender = || -> Option<SiteId> {
            (sites.site_of_secret(vendor, token, secret))
                .or_else(|| site_of_key(secret))
                .or_else(|| site_of_key(authorization(context, "bearer")))
        };
        let sender = (vendor.has_local_ids() || !secret.is_empty())
            .then(sender)
            .flatten();
        let host = Some(host_of(credential.url.raw())).filter(|host| !host.is_empty());
        let host = truncate(host.unwrap_or(host_of(context.origin)), TOKEN_BYTES_MAX);
        // Ids are tried first. Otherwise a site could take another site's events by using its public id as a secret.
        let Some(source) = find_source(&**sites, vendor, token, sender, host) else {
            let by_secret = (placement == SecretPlacement::InsteadOfId)
                .then(|| sites.site_of_secret(vendor, "", token));
            let site = by_secret.flatten().or_else(|| site_of_key(token));
            let site = site.and_then(|site| sites.rules_by_id(site));
            return Ok(Admission {
                site: site.ok_or_else(|| unknown_source(vendor, token))?,
                is_trusted: true,
            });
        };
        let site = source.site;
        let is_write_key = |secret: &str| {
            !secret.is_empty()
                && (sites.key(secret, now)).is_ok_and(|grant| grant.permits_writing(site.id()))
        };
        let is_trusted = is_write_key(secret)
            || (!secret.is_empty()
                && sites.site_of_secret(vendor, token, secret) == Some(site.id()))
            || is_write_key(authorization(context, "bearer"));
        // A source without a secret cannot check the one that its servers still send, so they count as public senders.
        let is_checked = source.has_secret || secret.starts_with("rt_");
        if placement == SecretPlacement::BesideId && !secret.is_empty() && is_checked && !is_trusted
        {
            return Err(Refusal::WrongSecret(site));
        }
        Ok(Admission { site, is_trusted })
    }
}

fn unknown_source(vendor: Vendor, token: &str) -> Refusal {
    let may_be_secret = vendor.secret_placement() == SecretPlacement::InsteadOfId;
    let shown = if may_be_secret || token.starts_with("rt_") {
        truncate(token, TOKEN_BYTES_SHOWN)
    } else {
        truncate(token, 100)
    };
    let ellipsis = if shown.len() < token.len() { "…" } else { "" };
    Refusal::UnknownSource(format!("{vendor}:{shown}{ellipsis}"))
}

/// Returns the credentials of the `Authorization` header if it has this scheme, and otherwise an empty string.
pub(crate) fn authorization<'a>(context: &RequestContext<'a>, scheme: &str) -> &'a str {
    let parts = context
        .authorization
        .and_then(|header| header.trim().split_once(' '));
    let parts = parts.filter(|(sent, _)| sent.eq_ignore_ascii_case(scheme));
    parts.map_or("", |(_, credentials)| credentials.trim())
}

/// Returns the user name of Basic authentication, or an empty string.
pub(crate) fn basic_user(context: &RequestContext<'_>) -> String {
    let mut user = base64_text(authorization(context, "basic")).unwrap_or_default();
    user.truncate(user.find(':').unwrap_or(user.len()));
    user
}
