//! The attributes that a file states, where live events get them from the user agent, the address and the referrer.

use std::sync::Arc;

use hashbrown::{HashMap, hash_map::Entry};
use ringtail_event_file::{ExportedFields, FileEvent};
use ringtail_proto::{
    Acquisition, AttributeGroup as _, ClientInfo, Event, EventExtras, EventFlags, Geo, Text,
};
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
        let client = stated.client.each_ref().map(|it| &**it);
        if stated.user_agent.is_empty() && client != [""; ClientInfo::LEN] {
            let measured = (stated.screen_width > 0).then(|| event.client.screen.clone());
            event.client = shared(&mut self.clients, client, build_client)?;
            if let Some(screen) = measured.filter(|screen| *screen != event.client.screen) {
                let client = ClientInfo {
                    screen,
                    ..ClientInfo::clone(&event.client)
                };
                event.client = shared(
                    &mut self.clients,
                    client.attributes().map(Text::as_str),
                    build_client,
                )?;
            }
        }
        let place = stated.place.each_ref().map(|it| &**it);
        if place != [""; Geo::LEN] {
            event.geo = shared(&mut self.places, place, |texts| {
                let mut geo = Geo::from_attributes(texts);
                if let Some(code) = (self.country_code)(&geo.country) {
                    geo.country = Text::from_static(code);
                }
                Arc::new(geo)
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
        let texts: [&str; Acquisition::LEN] = [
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

fn build_client(texts: [Text; ClientInfo::LEN]) -> Arc<ClientInfo> {
    let mut client = ClientInfo::from_attributes(texts);
    let mut classes = ["Desktop", "Mobile", "Tablet"].into_iter();
    if let Some(class) = classes.find(|class| class.eq_ignore_ascii_case(&client.device)) {
        client.device = Text::from_static(class);
    }
    Arc::new(client)
}

fn build_acquisition(texts: [Text; Acquisition::LEN]) -> Arc<Acquisition> {
    let mut acquisition = Acquisition::from_attributes(texts);
    if !acquisition.referrer.is_empty() {
        acquisition.raw_referrer = format!("https://{}", acquisition.referrer).into();
    }
    Arc::new(acquisition)
}
