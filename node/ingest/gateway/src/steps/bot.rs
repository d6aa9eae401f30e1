//! Detects bots by their user agent. A missing user agent counts as a bot.

use ringtail_proto::{DropReason, EventFlags};

use crate::{agents::AgentKind, enricher::StepContext};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    if !context.hit.is_tested_for_bots {
        return Ok(());
    }
    match super::user_agent::agent(context).kind {
        AgentKind::Person => Ok(()),
        // An app or server with a write key may use its own user agent.
        AgentKind::Program if context.hit.is_trusted => Ok(()),
        // The server SDK of another product may also use its own user agent.
        AgentKind::Program if context.hit.is_from_source && context.hit.has_server_agent => Ok(()),
        // The same holds for an app without a key that names its visitor or user, if the site accepts client ids.
        AgentKind::Program
            if context.builder.flags.0
                & (EventFlags::LASTING_VISITOR | EventFlags::FOLLOWS_USER)
                != 0 =>
        {
            Ok(())
        }
        AgentKind::Program | AgentKind::Robot => Err(DropReason::Bot),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn bots_are_dropped_if_the_check_is_enabled() {
        let fixture = StepFixture::new();
        let check = |user_agent: &'static str,
                     is_tested_for_bots: bool,
                     expected: Result<(), DropReason>| {
            let hit = Hit {
                user_agent: user_agent.into(),
                is_tested_for_bots,
                ..Hit::new("example.com", "https://example.com/")
            };
            assert_eq!(fixture.run(run, &hit).0, expected, "{user_agent}");
        };
        let robot = Err(DropReason::Bot);
        check(
            "Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0",
            true,
            Ok(()),
        );
        check("", true, robot);
        check("", false, Ok(()));
        check("curl/8.5.0", true, robot);
        check("curl/8.5.0", false, Ok(()));
        check(
            "Mozilla/5.0 (compatible; bingbot/2.0; +http://www.bing.com/bingbot.htm)",
            true,
            robot,
        );
    }

    #[test]
    fn program_with_a_key_is_accepted_but_a_forwarded_bot_is_dropped() {
        let fixture = StepFixture::new();
        let check = |user_agent: &'static str, expected: Result<(), DropReason>| {
            let hit = Hit {
                user_agent: user_agent.into(),
                is_trusted: true,
                ..Hit::new("example.com", "https://example.com/")
            };
            assert_eq!(fixture.run(run, &hit).0, expected, "{user_agent}");
        };
        check("okhttp/4.12.0", Ok(()));
        check("Go-http-client/1.1", Ok(()));
        check("", Ok(()));
        check("facebookexternalhit/1.1", Err(DropReason::Bot));
    }
}
