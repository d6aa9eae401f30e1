//! Determines the browser, operating system, device, screen class and language.

use std::sync::Arc;

use ringtail_proto::{ClientInfo, DropReason, EventRole, Text, strings_equal};

use crate::{
    agents::{Agent, AgentKind, device::screen_class, truncate},
    enricher::StepContext,
    worker_cache::{CachedClient, WorkerCache},
};

/// The maximum number of bytes in a language tag; `zh-Hant-TW` has ten.
const LANGUAGE_BYTES_MAX: usize = 20;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let (kind, hit) = (agent(context).kind, context.hit);
    // A browser's copy of an order is preferred for its source, so a server's HTTP library must not look like a browser.
    if hit.has_server_agent && kind == AgentKind::Program && hit.role() == EventRole::Order {
        context.builder.client = Arc::clone(&context.enricher.unknown_client);
    } else if let Some(client) = hit.device.complete(&context.builder.client) {
        context.builder.client = Arc::new(client);
    }
    Ok(())
}

/// Returns the hit's parsed user agent. The first call also sets the event's client, including the screen class and
/// language.
pub(super) fn agent(context: &mut StepContext<'_, '_>) -> Arc<Agent> {
    if let Some(agent) = &context.builder.agent {
        return Arc::clone(agent);
    }
    let hit = context.hit;
    let user_agent = context.user_agent();
    let language = first_language(&hit.language);
    let screen = screen_class(hit.screen_width);
    let hash = context.cache_key(&[
        user_agent.as_bytes(),
        language.as_bytes(),
        screen.as_bytes(),
    ]);
    let found = context.cache.clients.get(hash, |cached| {
        strings_equal(&cached.user_agent, user_agent)
            && strings_equal(&cached.language, language)
            && strings_equal(cached.screen, screen)
    });
    let (agent, client) = match found {
        Some(found) => (Arc::clone(&found.agent), Arc::clone(&found.client)),
        None => recognise(context, hash, user_agent, language, screen),
    };
    context.builder.client = client;
    context.builder.agent = Some(Arc::clone(&agent));
    agent
}

fn recognise(
    context: &mut StepContext<'_, '_>,
    hash: u64,
    user_agent: &str,
    language: &str,
    screen: &'static str,
) -> (Arc<Agent>, Arc<ClientInfo>) {
    let agents = &context.enricher.agents;
    let agent = agents.agent(user_agent);
    let language = context.cache.intern(context.enricher.seed, language);
    let client = agents.client(&agent, screen, &language);
    if user_agent.len() <= WorkerCache::KEY_BYTES_MAX {
        let cached = CachedClient {
            user_agent: Text::from(user_agent),
            language,
            screen,
            agent: Arc::clone(&agent),
            client: Arc::clone(&client),
        };
        context.cache.clients.put(hash, cached);
    }
    (agent, client)
}

/// Returns the first language of a header: `de-DE` for `de-DE,de;q=0.9`.
fn first_language(header: &str) -> &str {
    let first = header.split([',', ';']).next().unwrap_or_default().trim();
    let is_tag = !first.is_empty()
        && first
            .bytes()
            .all(|letter| letter.is_ascii_alphanumeric() || letter == b'-');
    if is_tag {
        truncate(first, LANGUAGE_BYTES_MAX)
    } else {
        ""
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn equal_clients_share_one_allocation_and_others_do_not() {
        let fixture = StepFixture::new();
        let client = |language: &'static str, screen_width: u32| {
            let hit = Hit {
                user_agent: fixture.browser(),
                language: language.into(),
                screen_width,
                ..Hit::new("example.com", "https://example.com/")
            };
            fixture.enrich(&hit).unwrap().client
        };
        let first = client("de-DE,de;q=0.9", 390);
        assert_eq!(
            [&first.browser, &first.language, &first.screen].map(|text| text.as_str()),
            ["Firefox", "de-DE", "Mobile"]
        );
        assert!(Arc::ptr_eq(&first, &client("de-DE", 400)));
        assert!(!Arc::ptr_eq(&first, &client("de-AT", 390)));
        assert!(!Arc::ptr_eq(&first, &client("de-DE", 1920)));
    }

    #[test]
    fn the_first_language_counts() {
        let check =
            |header: &str, expected: &str| assert_eq!(first_language(header), expected, "{header}");
        check("en-US", "en-US");
        check("en-US,en;q=0.5", "en-US");
        check("fr;q=0.9", "fr");
        check("*", "");
        check("", "");
        check("<script>", "");
        check(&"a".repeat(500), &"a".repeat(20));
    }
}
