//! Drops the events of the addresses, countries and hosts that the site excludes.

use ringtail_proto::DropReason;

use crate::{enricher::StepContext, site_rules::is_within};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    let config = site.config();
    if let Some(address) = context.address()
        && site
            .excluded_networks
            .iter()
            .any(|network| network.contains(address))
    {
        return Err(DropReason::ExcludedAddress);
    }
    let country = context.builder.place.country.as_str();
    if config.excluded_countries.iter().any(|code| code == country) {
        return Err(DropReason::ExcludedCountry);
    }
    if config.excluded_hosts.is_empty() || !context.hit.has_page {
        return Ok(());
    }
    let page = context.page()?;
    if config
        .excluded_hosts
        .iter()
        .any(|host| is_within(&page.hostname, host))
    {
        Err(DropReason::ExcludedHost)
    } else {
        Ok(())
    }
}
