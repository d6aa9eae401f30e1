//! Beacons as a hosted service receives them from its proxy.
//!
//! Sites and pages follow Zipf's law. Each visitor is new, has an address and one of about 3,000 user agents, and views
//! one to eight pages. Every beacon has an event id.

use std::{io::Write as _, net::Ipv4Addr, sync::Arc};

use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_proto::wire::v1::Event;

use crate::load::Zipf;

/// The number of visits whose beacons are interleaved.
const OPEN_VISITS: usize = 2_000;
const PAGES: usize = 2_000;
const VIEWS_MAX: usize = 8;
const REFERRERS: [&str; 6] = [
    "",
    "",
    "https://www.google.com/",
    "https://www.facebook.com/",
    "https://duckduckgo.com/",
    "https://news.example/item",
];

/// Returns the domain of the site with this rank, counted from 0.
pub(crate) fn domain(site: usize) -> String {
    format!("s{site}.example")
}

/// Returns the domains of the first `sites` sites.
pub(crate) fn domains(sites: usize) -> Vec<String> {
    (0..sites).map(domain).collect()
}

/// One event of the traffic.
pub(crate) struct PageView {
    /// The rank of the site.
    pub(crate) site: usize,
    id: u128,
    page: usize,
    referrer: &'static str,
    address: Ipv4Addr,
    user_agent: Arc<str>,
}

impl PageView {
    /// Replaces the contents of `request` with the beacon's HTTP request.
    pub(super) fn write_request(&self, request: &mut Vec<u8>) -> std::io::Result<()> {
        let (domain, id, page, referrer) = (domain(self.site), self.id, self.page, self.referrer);
        let body = format!(
            r#"{{"d":"{domain}","n":"pageview","u":"https://{domain}/p/{page}","r":"{referrer}","id":"{id:032x}"}}"#
        );
        request.clear();
        write!(
            request,
            "POST /api/event HTTP/1.1\r\nHost: node\r\nContent-Type: text/plain\r\nUser-Agent: {}\r\n\
             X-Forwarded-For: {}\r\nContent-Length: {}\r\n\r\n{body}",
            self.user_agent,
            self.address,
            body.len()
        )
    }

    /// Returns the same event as a server would send it.
    pub(crate) fn to_event(&self) -> Event {
        Event {
            id: self.id.to_be_bytes().to_vec(),
            name: "pageview".to_owned(),
            url: format!("https://{}/p/{}", domain(self.site), self.page),
            referrer: self.referrer.to_owned(),
            ip: self.address.to_string(),
            user_agent: self.user_agent.to_string(),
            ..Event::default()
        }
    }
}

#[derive(Clone)]
struct Visit {
    site: usize,
    address: Ipv4Addr,
    user_agent: Arc<str>,
    referrer: &'static str,
    views_left: usize,
}

/// An endless source of page views.
#[derive(Clone)]
pub(crate) struct Traffic {
    random: ChaCha8Rng,
    sites: Zipf,
    pages: Zipf,
    views: Zipf,
    visits: Vec<Visit>,
}

impl Traffic {
    pub(super) fn new(sites: usize) -> Self {
        Self {
            random: ChaCha8Rng::seed_from_u64(0),
            sites: Zipf::new(sites, 1),
            pages: Zipf::new(PAGES, 2),
            views: Zipf::new(VIEWS_MAX, 3),
            visits: Vec::new(),
        }
    }

    /// Returns the next page view of any site.
    pub(crate) fn next_view(&mut self) -> PageView {
        while self.visits.len() < OPEN_VISITS {
            let site = self.sites.next();
            let visit = self.new_visit(site);
            self.visits.push(visit);
        }
        let mut visit = self
            .visits
            .swap_remove(self.random.random_range(0..OPEN_VISITS));
        let view = self.view_in(&mut visit);
        if visit.views_left > 0 {
            self.visits.push(visit);
        }
        view
    }

    /// Returns all page views of a new visit to one site.
    pub(super) fn whole_visit(&mut self, site: usize) -> Vec<PageView> {
        let mut visit = self.new_visit(site);
        (0..visit.views_left)
            .map(|_| self.view_in(&mut visit))
            .collect()
    }

    fn view_in(&mut self, visit: &mut Visit) -> PageView {
        visit.views_left -= 1;
        PageView {
            site: visit.site,
            id: self.random.random(),
            page: self.pages.next(),
            referrer: std::mem::take(&mut visit.referrer),
            address: visit.address,
            user_agent: visit.user_agent.clone(),
        }
    }

    fn new_visit(&mut self, site: usize) -> Visit {
        let network = self.random.random_range(11..100);
        let [b, c, d] = self.random.random::<[u8; 3]>();
        let user_agent = self.user_agent().into();
        let referrer = REFERRERS.get(self.random.random_range(0..REFERRERS.len()));
        Visit {
            site,
            address: Ipv4Addr::new(network, b, c, d),
            user_agent,
            referrer: referrer.copied().unwrap_or_default(),
            views_left: self.views.next() + 1,
        }
    }

    fn user_agent(&mut self) -> String {
        let mut pick = |range| self.random.random_range::<u32, _>(range);
        let (version, webkit) = (pick(121..141), "AppleWebKit/537.36 (KHTML, like Gecko)");
        match pick(0..100) {
            0..35 => format!(
                "Mozilla/5.0 (Windows NT 10.0; Win64; x64) {webkit} Chrome/{version}.0.0.0 Safari/537.36"
            ),
            35..60 => format!(
                "Mozilla/5.0 (iPhone; CPU iPhone OS {}_{} like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) \
                 Version/17.{} Mobile/15E148 Safari/604.1",
                pick(16..19),
                pick(1..7),
                pick(1..7)
            ),
            60..80 => format!(
                "Mozilla/5.0 (Linux; Android 10; K) {webkit} Chrome/{version}.0.0.0 Mobile Safari/537.36"
            ),
            80..90 => format!(
                "Mozilla/5.0 (X11; Linux x86_64; rv:{version}.0) Gecko/20100101 Firefox/{version}.0"
            ),
            _ => format!(
                "Mozilla/5.0 (Linux; Android 14; SM-A{:03}F Build/UP1A; wv) {webkit} Version/4.0 \
                 Chrome/{version}.0.6099.144 Mobile Safari/537.36",
                pick(1..151)
            ),
        }
    }
}
