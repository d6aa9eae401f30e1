//! Per-minute totals of a site.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    cell::{Precision, Uniques},
    zone::MINUTE_MS,
};

/// The totals of a site for one minute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Minute {
    /// The number of events, excluding engagement events.
    pub events: u64,
    /// The number of page views.
    pub pageviews: u64,
    /// The visitors with an event other than an engagement event.
    pub visitors: Uniques,
}

impl Default for Minute {
    fn default() -> Self {
        Self {
            events: 0,
            pageviews: 0,
            visitors: Uniques::new(Precision::Value),
        }
    }
}

impl Minute {
    pub(crate) fn add(&mut self, visitor_hash: Option<u64>, is_pageview: bool) {
        self.events += 1;
        self.pageviews += u64::from(is_pageview);
        if let Some(hash) = visitor_hash {
            self.visitors.insert(hash);
        }
    }

    /// Returns a hash of the minute's encoding.
    pub(crate) fn fingerprint(&self) -> u64 {
        let counts = [self.events, self.pageviews].map(u64::to_le_bytes);
        xxh3_64(&[counts.as_flattened(), &self.visitors.to_stored()].concat())
    }

    /// Converts to the stored form of the minute with this number.
    pub(crate) fn to_stored(&self, number: u8) -> StoredMinute {
        StoredMinute {
            number,
            events: self.events,
            pageviews: self.pageviews,
            visitors: self.visitors.to_stored(),
        }
    }

    /// Restores a stored minute. Returns `None` if its visitor set is corrupt.
    pub(crate) fn from_stored(stored: StoredMinute) -> Option<Self> {
        Some(Self {
            events: stored.events,
            pageviews: stored.pageviews,
            visitors: Uniques::from_stored(&stored.visitors, Precision::Value)?,
        })
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.events += other.events;
        self.pageviews += other.pageviews;
        self.visitors.merge(&other.visitors);
    }
}

/// The minutes of an hour, keyed by their number within the hour. Minutes without events are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Minutes {
    /// Sorted by minute number.
    rows: Vec<(u8, Minute)>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredMinute {
    number: u8,
    events: u64,
    pageviews: u64,
    visitors: Vec<u8>,
}

impl Minutes {
    pub(crate) fn get(&self, number: u8) -> Option<&Minute> {
        let mut minutes = self.iter();
        minutes.find_map(|(known, minute)| (known == number).then_some(minute))
    }

    /// Replaces a minute, or removes it if `minute` is `None`.
    pub(crate) fn set(&mut self, number: u8, minute: Option<Minute>) {
        match minute {
            Some(minute) => *self.get_or_insert(number) = minute,
            None => self.rows.retain(|(known, _)| *known != number),
        }
    }

    pub(crate) fn get_or_insert(&mut self, number: u8) -> &mut Minute {
        let position = match self.rows.last() {
            Some((last, _)) if *last == number => self.rows.len() - 1,
            _ => match self.rows.binary_search_by_key(&number, |row| row.0) {
                Ok(position) => position,
                Err(position) => {
                    self.rows.insert(position, (number, Minute::default()));
                    position
                }
            },
        };
        let (_, minute) = self
            .rows
            .get_mut(position)
            .expect("the position was found or filled above");
        minute
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (number, minute) in &other.rows {
            self.get_or_insert(*number).merge(minute);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u8, &Minute)> {
        self.rows.iter().map(|(number, minute)| (*number, minute))
    }

    pub(crate) fn to_stored(&self) -> Vec<StoredMinute> {
        self.iter()
            .map(|(number, minute)| minute.to_stored(number))
            .collect()
    }

    /// Restores stored minutes. Returns `None` if a visitor set is corrupt.
    pub(crate) fn from_stored(rows: Vec<StoredMinute>) -> Option<Self> {
        let mut minutes = Self::default();
        for row in rows {
            let number = row.number;
            *minutes.get_or_insert(number) = Minute::from_stored(row)?;
        }
        Some(minutes)
    }
}

/// Returns the number of the minute of `hour` in which a time is counted.
pub(crate) fn minute_number(hour: HourStart, time_ms: i64) -> u8 {
    (time_ms - hour.0).div_euclid(MINUTE_MS).clamp(0, 59) as u8
}
