//! Enforces the visitor's privacy preferences according to the site's settings.

use ringtail_proto::DropReason;

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    let signals = context.hit.signals;
    if site.obeys_do_not_track && signals.do_not_track {
        return Err(DropReason::DoNotTrack);
    }
    // A visitor who declined is never counted, even if the site does not require consent.
    match signals.consent {
        Some(false) => Err(DropReason::Consent),
        None if site.requires_consent => Err(DropReason::Consent),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, PrivacySignals, steps::fixture::StepFixture};

    #[test]
    fn privacy_preferences_are_enforced_per_site() {
        let fixture = StepFixture::new();
        let check = |domain: &str,
                     do_not_track: bool,
                     consent: Option<bool>,
                     expected: Result<(), DropReason>| {
            let signals = PrivacySignals {
                do_not_track,
                consent,
            };
            let hit = Hit {
                signals,
                ..Hit::new(domain, "https://example.com/")
            };
            assert_eq!(fixture.run(run, &hit).0, expected, "{domain} {signals:?}");
        };
        check("example.com", false, None, Ok(()));
        check("example.com", true, None, Ok(()));
        check("example.com", false, Some(true), Ok(()));
        check("example.com", false, Some(false), Err(DropReason::Consent));
        check("private.example", false, Some(true), Ok(()));
        check("private.example", false, None, Err(DropReason::Consent));
        check(
            "private.example",
            false,
            Some(false),
            Err(DropReason::Consent),
        );
        check(
            "private.example",
            true,
            Some(true),
            Err(DropReason::DoNotTrack),
        );
    }
}
