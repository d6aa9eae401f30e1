//! The attributes that a file states, where live events get them from the user agent, the address and the referrer.

use std::sync::Arc;

use hashbrown::{HashMap, hash_map::Entry};
use ringtail_event_file::{ExportedFields, FileEvent};
use ringtail_proto::{Acquisition, ClientInfo, Event, EventExtras, EventFlags, Geo, Text};
use ringtail_table::preview;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::CountryLookup;
use crate::steps::limits::{URL_CHARS_MAX, is_longer};

/// Writes stated attributes into events. Events with equal attributes share them.
pub(super) struct StatedFields {
    country_code: CountryLookup,
    clients: HashMap<u64, Arc<ClientInfo>>,
    places: HashMap<u64, Arc<Geo>>,
    acquisitions: HashMap<u64, Arc<Acquisition>>,
    pages: HashMap<u64, [Text; 2]>,
}

impl StatedFields {
    pub(super) fn new(country_code: CountryLookup) -> Self {
        Self {
            country_code,
            clients: HashMap::new(),
            places: HashMap::new(),
            acquisitions: HashMap::new(),
            pages: HashMap::new(),
        }
    }

    pub(super) fn apply(
        &mut self,
        stated: &FileEvent<'_>,
        event: &mut Event,
    ) -> Result<(), String> {
        let mut client = stated.client.each_ref().map(|it| &**it);
        if stated.user_agent.is_empty() && client != [""; 7] {
            if stated.screen_width > 0 {
                client[5] = event.client.screen.as_str();
            }
            event.client = shared(&mut self.clients, client, build_client)?;
        }
        let place = stated.place.each_ref().map(|it| &**it);
        if place != [""; 3] {
            event.geo = shared(&mut self.places, place, |[country, region, city]| {
                let country = (self.country_code)(&country).map_or(country, Text::from_static);
                Arc::new(Geo {
                    country,
                    region,
                    city,
                })
            })?;
        }
        match &stated.exported {
            Some(exported) => self.restore(stated, exported, event),
            None => Ok(()),
        }
    }

    /// Gives an event of Ringtail's export the fields that it had when it was stored.
    fn restore(
        &mut self,
        stated: &FileEvent<'_>,
        exported: &ExportedFields<'_>,
        event: &mut Event,
    ) -> Result<(), String> {
        [event.page, event.hostname] =
            shared(&mut self.pages, [&stated.url, &stated.hostname], |texts| {
                texts
            })?;
        let [source, medium, campaign, content, term] = &stated.campaign;
        let texts: [&str; 8] = [
            &stated.referrer,
            &exported.source,
            &exported.channel,
            source,
            medium,
            campaign,
            content,
            term,
        ];
        event.acquisition = shared(&mut self.acquisitions, texts, build_acquisition)?;
        (event.visitor, event.visitor_previous) = (exported.visitor, exported.visitor_previous);
        event.flags.0 &= !(EventFlags::LASTING_VISITOR | EventFlags::FOLLOWS_USER);
        event.flags.0 |= exported.flags;
        if !stated.extras.order_id.is_empty()
            && let Some(extras) = event
                .extras
                .as_ref()
                .and_then(|it| EventExtras::decode(it.as_bytes()))
        {
            let EventExtras {
                trusted, anonymous, ..
            } = stated.extras;
            event.extras = EventExtras {
                trusted,
                anonymous,
                ..extras
            }
            .encode();
        }
        Ok(())
    }
}

/// Returns the value that was built from these texts, building it on first use.
fn shared<T: Clone, const N: usize>(
    values: &mut HashMap<u64, T>,
    texts: [&str; N],
    build: impl FnOnce([Text; N]) -> T,
) -> Result<T, String> {
    let hash = texts
        .iter()
        .fold(0, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
    match values.entry(hash) {
        Entry::Occupied(known) => Ok(known.get().clone()),
        Entry::Vacant(slot) => match texts.iter().find(|text| is_longer(text, URL_CHARS_MAX)) {
            Some(long) => Err(format!(
                "`{}` is longer than {URL_CHARS_MAX} characters",
                preview(long)
            )),
            None => Ok(slot.insert(build(texts.map(Text::from))).clone()),
        },
    }
}

fn build_client(texts: [Text; 7]) -> Arc<ClientInfo> {
    let [
        browser,
        browser_version,
        os,
        os_version,
        device,
        screen,
        language,
    ] = texts;
    let class = ["Desktop", "Mobile", "Tablet"]
        .into_iter()
        .find(|class| class.eq_ignore_ascii_case(&device));
    let device = class.map_or(device, Text::from_static);
    Arc::new(ClientInfo {
        browser,
        browser_version,
        os,
        os_version,
        device,
        screen,
        language,
        raw_user_agent: Text::default(),
    })
}

fn build_acquisition(texts: [Text; 8]) -> Arc<Acquisition> {
    let [
        referrer,
        source,
        channel,
        utm_source,
        utm_medium,
        utm_campaign,
        utm_content,
        utm_term,
    ] = texts;
    let raw_referrer = match referrer.as_str() {
        "" => Text::default(),
        page => format!("https://{page}").into(),
    };
    Arc::new(Acquisition {
        referrer,
        source,
        channel,
        utm_source,
        utm_medium,
        utm_campaign,
        utm_content,
        utm_term,
        raw_referrer,
    })
}
