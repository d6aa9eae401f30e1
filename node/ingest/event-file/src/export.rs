//! Ringtail's own export. Its CSV form is read as a table.

use std::{borrow::Cow, collections::BTreeMap};

use ringtail_proto::{EventExtras, EventFlags, EventRate, OrderDetails, Presence, VisitorId};
use ringtail_table::preview;
use serde::Deserialize;

use crate::{
    ExportedFields, FileEvent, FileOptions, FileRecord,
    json::values::{JsonItem, Scalar, parse, read_currency, read_items, read_properties},
};

pub(crate) const FORMAT_NAME: &str = "Ringtail export";

/// A line of an export or a subscription.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ExportLine<'a> {
    #[serde(borrow)]
    cursor: Scalar<'a>,
    error: Scalar<'a>,
    verdict: Scalar<'a>,
    id: Scalar<'a>,
    time: Scalar<'a>,
    name: Scalar<'a>,
    visitor: Scalar<'a>,
    visitor_previous: Scalar<'a>,
    user_id: Scalar<'a>,
    page: Scalar<'a>,
    hostname: Scalar<'a>,
    browser: Scalar<'a>,
    browser_version: Scalar<'a>,
    os: Scalar<'a>,
    os_version: Scalar<'a>,
    device: Scalar<'a>,
    screen: Scalar<'a>,
    language: Scalar<'a>,
    country: Scalar<'a>,
    region: Scalar<'a>,
    city: Scalar<'a>,
    referrer: Scalar<'a>,
    source: Scalar<'a>,
    channel: Scalar<'a>,
    utm_source: Scalar<'a>,
    utm_medium: Scalar<'a>,
    utm_campaign: Scalar<'a>,
    utm_content: Scalar<'a>,
    utm_term: Scalar<'a>,
    scroll_depth: Scalar<'a>,
    engaged_ms: Scalar<'a>,
    props: BTreeMap<Scalar<'a>, Scalar<'a>>,
    revenue: ExportedRevenue<'a>,
    order_id: Scalar<'a>,
    items: Vec<JsonItem<'a>>,
    title: Scalar<'a>,
    search_term: Scalar<'a>,
    vitals: ExportedSamples<'a>,
    interactive: Option<bool>,
    lasting_visitor: bool,
    follows_user: bool,
    trusted: bool,
    anonymous: bool,
    presence: Scalar<'a>,
    order_details: Scalar<'a>,
    sent_name: Scalar<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ExportedRevenue<'a> {
    #[serde(borrow)]
    amount: Scalar<'a>,
    currency: Scalar<'a>,
    rate: Scalar<'a>,
    rate_currency: Scalar<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ExportedSamples<'a> {
    #[serde(borrow)]
    lcp: Scalar<'a>,
    inp: Scalar<'a>,
    cls: Scalar<'a>,
}

pub(crate) fn read_line<'a>(
    json: &'a str,
    options: &FileOptions,
) -> Result<FileRecord<'a>, String> {
    let line: ExportLine<'a> = parse(json)?;
    match &*line.verdict.0 {
        _ if !line.error.is_empty() => Err(format!(
            "the export is incomplete: {}",
            preview(&line.error.0)
        )),
        _ if !line.cursor.is_empty() => Ok(FileRecord::Skipped("cursor")),
        "duplicate" | "dropped" => Ok(FileRecord::Skipped("uncounted")),
        _ => line.into_event(options).map(FileRecord::Event),
    }
}

impl<'a> ExportLine<'a> {
    fn into_event(self, options: &FileOptions) -> Result<FileEvent<'a>, String> {
        let revenue = if self.revenue.amount.is_empty() {
            None
        } else {
            let currency = read_currency(&self.revenue.currency.0)?;
            self.revenue.amount.revenue("amount", currency)?
        };
        let rate = self.revenue.rate.number("rate", 9)?;
        let extras = EventExtras {
            order_id: self.order_id.0.into(),
            has_guessable_id: false,
            trusted: self.trusted,
            anonymous: self.anonymous,
            items: read_items(self.items, revenue.map(|revenue| revenue.currency))?,
            rate: rate.map(|nanos| EventRate {
                currency: self.revenue.rate_currency.0.into(),
                nanos,
            }),
            title: self.title.0.into(),
            search_term: self.search_term.0.into(),
            lcp_ms: self.vitals.lcp.number("lcp", 0)?,
            inp_ms: self.vitals.inp.number("inp", 0)?,
            cls_thousandths: self.vitals.cls.number("cls", 3)?,
            order: read_order_details(&self.order_details.0)?,
            sent_name: self.sent_name.0.into(),
            former_user: None,
        };
        let exported = ExportedFields::new(
            [&self.visitor.0, &self.visitor_previous.0],
            [self.lasting_visitor, self.follows_user],
            [self.source.0, self.channel.0],
        )?;
        Ok(FileEvent {
            id: self.id.0,
            name: self.name.0,
            time_ms: self.time.time("time", options)?.as_millisecond(),
            url: self.page.0,
            hostname: self.hostname.0,
            referrer: self.referrer.0,
            campaign: [
                self.utm_source.0,
                self.utm_medium.0,
                self.utm_campaign.0,
                self.utm_content.0,
                self.utm_term.0,
            ],
            user_id: self.user_id.0,
            client: [
                self.browser.0,
                self.browser_version.0,
                self.os.0,
                self.os_version.0,
                self.device.0,
                self.screen.0,
                self.language.0,
            ],
            place: [self.country.0, self.region.0, self.city.0],
            properties: read_properties(self.props),
            revenue,
            extras,
            scroll_depth: self.scroll_depth.number("scroll_depth", 0)?,
            engaged_ms: self.engaged_ms.number("engaged_ms", 0)?,
            is_passive: self.interactive == Some(false),
            presence: read_presence(&self.presence.0)?,
            exported: Some(exported),
            ..FileEvent::default()
        })
    }
}

impl<'a> ExportedFields<'a> {
    pub(crate) fn new(
        [visitor, previous]: [&str; 2],
        [is_lasting, follows_user]: [bool; 2],
        [source, channel]: [Cow<'a, str>; 2],
    ) -> Result<Self, String> {
        let flag = |is_set, flag| if is_set { flag } else { 0 };
        Ok(Self {
            visitor: read_visitor(visitor)?,
            visitor_previous: (!previous.is_empty())
                .then(|| read_visitor(previous))
                .transpose()?,
            flags: flag(is_lasting, EventFlags::LASTING_VISITOR)
                | flag(follows_user, EventFlags::FOLLOWS_USER),
            source,
            channel,
        })
    }
}

fn read_visitor(text: &str) -> Result<VisitorId, String> {
    let visitor = u64::from_str_radix(text, 16).ok().filter(|it| *it != 0);
    visitor.map(VisitorId).ok_or_else(|| {
        format!(
            "the visitor `{}` is not 16 hexadecimal digits",
            preview(text)
        )
    })
}

pub(crate) fn read_presence(name: &str) -> Result<Option<Presence>, String> {
    let invalid = || {
        format!(
            "the presence `{}` is not action, passive, remote or absent",
            preview(name)
        )
    };
    (!name.is_empty())
        .then(|| Presence::from_name(name).ok_or_else(invalid))
        .transpose()
}

pub(crate) fn read_order_details(json: &str) -> Result<Option<Box<OrderDetails>>, String> {
    (!json.is_empty()).then(|| parse(json)).transpose()
}
