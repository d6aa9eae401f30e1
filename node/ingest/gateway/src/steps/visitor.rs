//! Replaces the data that could identify a visitor with a hash.

use std::{
    borrow::Cow,
    hash::Hasher,
    net::{IpAddr, Ipv6Addr},
};

use ringtail_proto::{DropReason, SiteId, VisitorId};
use siphasher::sip128::{Hasher128, SipHasher13};

use crate::{
    SiteRules,
    enricher::{EnrichMode, StepContext},
    salts::Secret,
    steps::identity::VisitorSource,
};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    let hit = context.hit;
    // The prefixes keep users and orders apart from visitors with the same id. Stored visitor ids depend on them.
    let client_id: Option<Cow<'_, str>> = match context.builder.visitor_source {
        VisitorSource::Address => None,
        VisitorSource::ClientId => hit.client_id().map(Cow::Borrowed),
        VisitorSource::UserId => hit.user().map(|id| format!("\0user:{id}").into()),
        VisitorSource::OrderId => hit.order_id().map(|id| order_client_id(id).into()),
    };
    let agent = context
        .builder
        .agent
        .as_ref()
        .map_or(0, |agent| agent.digest);
    let address = hit.address;
    match (context.mode, client_id.as_deref()) {
        (EnrichMode::Live, None) => {}
        (EnrichMode::Live | EnrichMode::EventImport { .. }, Some(visitor)) => {
            context.builder.visitor = hash_client_id(site.id, site.sketch_key, visitor);
            return Ok(());
        }
        (
            EnrichMode::Import { key, previous } | EnrichMode::EventImport { key, previous },
            client_id,
        ) => {
            let hash_with = |key: &Secret| match client_id {
                Some(visitor) => hash_text(key, visitor),
                None => hash_address_and_agent(key, &site, address, agent),
            };
            (context.builder.visitor, context.builder.visitor_previous) =
                (hash_with(key), previous.map(hash_with));
            return Ok(());
        }
    }
    let day = site.local_day(context.received_at);
    // The salt is missing only if the clock has jumped out of the valid range. Hashes then do not change daily, but
    // still contain no identity.
    let salt = context.enricher.salts.day(day).unwrap_or_default();
    context.builder.visitor = hash_address_and_agent(&salt, &site, address, agent);
    // The previous day's hash lets a visit continue across midnight.
    context.builder.visitor_previous = context
        .enricher
        .salts
        .day(day - 1)
        .map(|salt| hash_address_and_agent(&salt, &site, address, agent));
    Ok(())
}

/// Returns the visitor id of events that have a client-supplied id. It is stable for as long as that id is. The
/// hash is keyed, so ids cannot be guessed from it without the site's key.
#[must_use]
pub fn hash_client_id(site: SiteId, sketch_key: u64, visitor: &str) -> VisitorId {
    let mut key = Secret::default();
    let (low, high) = key.split_at_mut(8);
    low.copy_from_slice(&sketch_key.to_le_bytes());
    high.copy_from_slice(&site.0.to_le_bytes());
    hash_text(&key, visitor)
}

/// Returns the client id of the events that name only an order.
#[must_use]
pub fn order_client_id(order_id: &str) -> String {
    format!("\0order:{order_id}")
}

fn hash_text(key: &Secret, text: &str) -> VisitorId {
    let mut hasher = SipHasher13::new_with_key(key);
    hasher.write(text.as_bytes());
    to_visitor_id(&hasher)
}

/// Hashes the address and user agent with a secret that will expire.
fn hash_address_and_agent(
    secret: &Secret,
    site: &SiteRules,
    address: Option<IpAddr>,
    agent: u128,
) -> VisitorId {
    let mut hasher = SipHasher13::new_with_key(secret);
    hasher.write_u64(site.id.0);
    match address.map(|address| address.to_canonical()) {
        Some(IpAddr::V4(address)) => hasher.write(&address.octets()),
        Some(IpAddr::V6(address)) if site.hashes_whole_addresses => hasher.write(&address.octets()),
        Some(IpAddr::V6(address)) => hasher.write(&stable_part(address).octets()),
        None => hasher.write_u8(0),
    }
    hasher.write_u128(agent);
    to_visitor_id(&hasher)
}

/// Returns the /64 network of an address, because devices change the rest several times a day. NAT64 and Teredo
/// addresses stay whole, because their second half is the client's IPv4 address.
fn stable_part(address: Ipv6Addr) -> Ipv6Addr {
    match address.segments() {
        [0, ..] | [0x64, 0xff9b, ..] | [0x2001, 0, ..] => address,
        [a, b, c, d, ..] => Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0),
    }
}

/// Takes 64 of the 128 bits. The result is never 0, which means no visitor.
fn to_visitor_id(hasher: &SipHasher13) -> VisitorId {
    VisitorId(hasher.finish128().h1.max(1))
}

#[cfg(test)]
mod tests {
    use crate::{
        Hit,
        steps::fixture::{NOW, StepFixture},
    };

    fn hit<'a>(fixture: &StepFixture, domain: &'a str, address: &str) -> Hit<'a> {
        Hit {
            user_agent: fixture.browser(),
            address: Some(address.parse().unwrap()),
            ..Hit::new(domain, "https://example.com/")
        }
    }

    #[test]
    fn visitor_id_is_stable_within_a_site_and_a_day() {
        let fixture = StepFixture::new();
        let visitor = |hit: &Hit<'_>| fixture.enrich(hit).unwrap().visitor;
        let first = visitor(&hit(&fixture, "example.com", "192.0.2.1"));
        assert_eq!(first, visitor(&hit(&fixture, "example.com", "192.0.2.1")));
        assert_ne!(first, visitor(&hit(&fixture, "example.com", "192.0.2.2")));
        assert_ne!(first, visitor(&hit(&fixture, "other.example", "192.0.2.1")));
        let other_agent = Hit {
            user_agent: "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
                .into(),
            ..hit(&fixture, "example.com", "192.0.2.1")
        };
        assert_ne!(first, visitor(&other_agent));
    }

    #[test]
    fn ipv6_visitor_is_identified_by_the_network() {
        let fixture = StepFixture::new();
        let visitor = |address: &str| {
            fixture
                .enrich(&hit(&fixture, "example.com", address))
                .unwrap()
                .visitor
        };
        assert_eq!(visitor("2001:db8:7:8::1"), visitor("2001:db8:7:8:9:a:b:c"));
        assert_ne!(visitor("2001:db8:7:8::1"), visitor("2001:db8:7:9::1"));
        assert_ne!(visitor("64:ff9b::192.0.2.1"), visitor("64:ff9b::192.0.2.2"));
        assert_eq!(visitor("::ffff:192.0.2.1"), visitor("192.0.2.1"));
    }

    #[test]
    fn previous_hash_is_included_until_its_salt_is_deleted() {
        let fixture = StepFixture::new();
        let event = fixture
            .enrich(&hit(&fixture, "example.com", "192.0.2.1"))
            .unwrap();
        fixture.set_now(NOW.0 + 86_400_000);
        let next = fixture
            .enrich(&hit(&fixture, "example.com", "192.0.2.1"))
            .unwrap();
        assert_eq!(next.visitor_previous, Some(event.visitor));
        assert_ne!(next.visitor, event.visitor);
        // In UTC, yesterday's salt is deleted at 14:00.
        let midnight = NOW.0.div_euclid(86_400_000) * 86_400_000;
        fixture.set_now(midnight + 14 * 3_600_000 - 1);
        assert!(
            fixture
                .enrich(&hit(&fixture, "example.com", "192.0.2.1"))
                .unwrap()
                .visitor_previous
                .is_some()
        );
        fixture.set_now(midnight + 14 * 3_600_000);
        assert_eq!(
            fixture
                .enrich(&hit(&fixture, "example.com", "192.0.2.1"))
                .unwrap()
                .visitor_previous,
            None
        );
    }

    #[test]
    fn client_supplied_id_is_stable_and_has_no_previous_hash() {
        let fixture = StepFixture::new();
        let with_id = |address: &str| Hit {
            visitor: Some("user-1".into()),
            is_trusted: true,
            ..hit(&fixture, "example.com", address)
        };
        let first = fixture.enrich(&with_id("192.0.2.1")).unwrap();
        fixture.set_now(NOW.0 + 10 * 86_400_000);
        let later = fixture.enrich(&with_id("192.0.2.9")).unwrap();
        assert_eq!(
            (first.visitor, first.visitor_previous),
            (later.visitor, None)
        );
        let elsewhere = Hit {
            visitor: Some("user-1".into()),
            is_trusted: true,
            ..hit(&fixture, "other.example", "192.0.2.1")
        };
        assert_ne!(fixture.enrich(&elsewhere).unwrap().visitor, first.visitor);
    }
}
