//! Looks up the location of the visitor's address. The address itself is last used by the visitor step.

use ringtail_proto::DropReason;

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    if let Some(address) = context.address().filter(|_| context.hit.has_country) {
        context.builder.place = context.locate(address);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn an_address_becomes_a_country() {
        let fixture = StepFixture::new();
        let check = |address: Option<&str>, expected: &str| {
            let address = address.map(|address| address.parse().unwrap());
            let hit = Hit {
                address,
                ..Hit::new("example.com", "https://example.com/")
            };
            let (result, builder) = fixture.run(run, &hit);
            assert_eq!(
                (result, builder.place.country.as_str()),
                (Ok(()), expected),
                "{address:?}"
            );
        };
        check(Some("8.8.8.8"), "US");
        check(Some("8.8.8.8"), "US");
        check(Some("2001:4860:4860::8888"), "CA");
        check(Some("192.168.1.1"), "");
        check(None, "");
    }
}
