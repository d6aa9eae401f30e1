//! The dimensions by which a report can be broken down.

/// A breakdown that can be computed from cells. A visit dimension takes its value from the visit's earliest event (the
/// exit page from its latest page view). An event dimension has a value per event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Dimension {
    /// No breakdown: the site as a whole.
    Total,
    /// Path of the page.
    Page,
    /// Host of the page.
    Hostname,
    /// Name of the event.
    EventName,
    /// A goal that the event met.
    Goal,
    /// Value of the custom property in this slot of the site's settings.
    Property(u8),
    /// First page of the visit.
    EntryPage,
    /// Last page of the visit.
    ExitPage,
    /// Referring page.
    Referrer,
    /// Traffic source.
    Source,
    /// Marketing channel.
    Channel,
    /// `utm_source`.
    UtmSource,
    /// `utm_medium`.
    UtmMedium,
    /// `utm_campaign`.
    UtmCampaign,
    /// `utm_content`.
    UtmContent,
    /// `utm_term`.
    UtmTerm,
    /// Country, as an ISO 3166-1 alpha-2 code.
    Country,
    /// Region, as an ISO 3166-2 code.
    Region,
    /// City name.
    City,
    /// Browser family.
    Browser,
    /// Browser family and version.
    BrowserVersion,
    /// Operating system.
    Os,
    /// Operating system and version.
    OsVersion,
    /// Device class.
    Device,
    /// Screen class.
    Screen,
    /// Browser language.
    Language,
}

impl Dimension {
    /// All dimensions except the properties, ordered by code.
    pub const ALL: [Self; 25] = [
        Self::Total,
        Self::Page,
        Self::Hostname,
        Self::EventName,
        Self::Goal,
        Self::EntryPage,
        Self::ExitPage,
        Self::Referrer,
        Self::Source,
        Self::Channel,
        Self::UtmSource,
        Self::UtmMedium,
        Self::UtmCampaign,
        Self::UtmContent,
        Self::UtmTerm,
        Self::Country,
        Self::Region,
        Self::City,
        Self::Browser,
        Self::BrowserVersion,
        Self::Os,
        Self::OsVersion,
        Self::Device,
        Self::Screen,
        Self::Language,
    ];

    /// The number of property slots of a site. The limit is the same for declared keys and for keys that are assigned a
    /// slot automatically.
    pub const PROPERTY_SLOTS: u8 = 32;

    /// The upper limit of the codes. Rollup rows with higher ones belong to joined days.
    pub(crate) const CODE_MAX: u32 = u16::MAX as u32;

    /// Returns the code under which rollups are stored. Codes never change.
    #[must_use]
    pub const fn code(self) -> u32 {
        match self {
            Self::Total => 0,
            Self::Page => 1,
            Self::Hostname => 2,
            Self::EventName => 3,
            Self::Goal => 4,
            Self::EntryPage => 5,
            Self::ExitPage => 6,
            Self::Referrer => 7,
            Self::Source => 8,
            Self::Channel => 9,
            Self::UtmSource => 10,
            Self::UtmMedium => 11,
            Self::UtmCampaign => 12,
            Self::UtmContent => 13,
            Self::UtmTerm => 14,
            Self::Country => 15,
            Self::Region => 16,
            Self::City => 17,
            Self::Browser => 18,
            Self::BrowserVersion => 19,
            Self::Os => 20,
            Self::OsVersion => 21,
            Self::Device => 22,
            Self::Screen => 23,
            Self::Language => 24,
            Self::Property(slot) => 1000 + slot as u32,
        }
    }

    /// Returns whether the value belongs to each event rather than to the visit.
    #[must_use]
    pub const fn is_event_dimension(self) -> bool {
        matches!(
            self,
            Self::Page | Self::Hostname | Self::EventName | Self::Goal | Self::Property(_)
        )
    }
}
