//! Simulates 30 days of a shop, applying and checkpointing events as a node does.

use std::time::{Duration, Instant};

use ringtail_analytics::SiteState;
use ringtail_proto::{Event, LogIndex, SiteId, Text, UnixMillis, stored::BatchWriter};

use super::{Pool, Random, Rows, START_MS};

pub const DAY_MS: i64 = 86_400_000;
pub const DAYS: i64 = 30;

pub struct Shop {
    pub state: SiteState,
    /// The state before the last checkpoint of the final morning.
    pub at_noon: SiteState,
    pub rows: Rows,
    /// The time spent applying events and checkpointing.
    pub spent: Duration,
    index: u64,
}

impl Shop {
    fn apply(&mut self, leader_time: i64, events: &[Event]) {
        self.index += 1;
        let mut writer = BatchWriter::new();
        writer.add(SiteId(1), events, None);
        let batch = writer.finish();
        let at = (LogIndex(self.index), UnixMillis(leader_time));
        let started = Instant::now();
        self.state
            .apply_events(at.0, at.1, &batch, &batch.sites[0], &self.rows)
            .unwrap();
        self.spent += started.elapsed();
    }

    fn checkpoint(&mut self) {
        let started = Instant::now();
        let writes = self.state.checkpoint(&self.rows).unwrap();
        self.spent += started.elapsed();
        for write in writes {
            match write.value {
                Some(value) => self.rows.insert(write.row, value),
                None => self.rows.remove(&write.row),
            };
        }
    }
}

/// Generates visits of 1 to 40 events over 5,000 Zipf-distributed pages, with two engagement events for every three
/// other events.
pub fn shop(events: usize) -> Shop {
    let mut random = Random(0x5EED);
    let pool = Pool::new(&mut random);
    let pages: Vec<Text> = (0..5_000)
        .map(|n| Text::from(format!("/shop/products/{n}-some-name")))
        .collect();
    let colours: Vec<Text> = (0..30).map(|n| Text::from(format!("colour {n}"))).collect();
    let names = ["pageview", "engagement", "Purchase"].map(Text::from_static);
    let mut shop = Shop {
        state: SiteState::new(SiteId(1)),
        at_noon: SiteState::new(SiteId(1)),
        rows: Rows::new(),
        spent: Duration::ZERO,
        index: 0,
    };
    let a_day = events / DAYS as usize;
    for day in 0..DAYS {
        let start = START_MS + day * DAY_MS;
        let mut all: Vec<Event> = Vec::with_capacity(2 * a_day);
        let mut counted = 0;
        let mut visitor = (day as u64) << 32;
        while counted < a_day {
            visitor += 1;
            let mut time = start + random.below(DAY_MS as u64 - 3_600_000) as i64;
            for _ in 0..1 + (40.0_f64.powf(random.fraction())) as usize {
                let rank = 5_000.0_f64.powf(random.fraction()) as usize;
                let mut event = pool.event(visitor, time, &mut random);
                event.page = pages[rank.min(pages.len() - 1)].clone();
                if random.below(3) == 0 {
                    let colour = colours[random.below(30) as usize].clone();
                    event.properties.push((Text::from_static("colour"), colour));
                }
                if random.below(50) == 0 {
                    event.name = names[2].clone();
                }
                let page = event.page.clone();
                all.push(event);
                counted += 1;
                time += 5_000 + random.below(80_000) as i64;
                if random.below(3) > 0 {
                    let mut engagement = pool.event(visitor, time, &mut random);
                    engagement.name = names[1].clone();
                    engagement.page = page;
                    engagement.engaged_ms = 5_000;
                    engagement.scroll_depth = Some(random.below(101) as u8);
                    all.push(engagement);
                }
            }
        }
        all.sort_by_key(|event| event.time);
        for batch in all.chunks(1_000) {
            let leader_time = batch.last().unwrap().time.unwrap().0;
            shop.apply(leader_time, batch);
            if shop.state.needs_checkpoint() || shop.index.is_multiple_of(15) {
                if day == DAYS - 1 && leader_time < start + DAY_MS / 2 {
                    shop.at_noon = shop.state.clone();
                }
                shop.checkpoint();
            }
        }
        shop.checkpoint();
    }
    shop
}
