//! Features and their levels, which let nodes of two versions run together.
//!
//! A binary supports all features up to its level, and a ring uses a feature only once all of its nodes support it.

/// Declares [`Feature`], [`Feature::level`] and [`FEATURE_LEVEL`] from one table, whose levels ascend.
macro_rules! features {
    ($($level:literal => { $($(#[$doc:meta])* $name:ident,)+ })+) => {
        /// A behaviour that older nodes do not know, and that a ring therefore enables only once all nodes support it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($($(#[$doc])* $name,)+)+
        }

        impl Feature {
            /// Returns the level that every node needs before the ring uses this feature.
            #[must_use]
            pub const fn level(self) -> u32 {
                match self {
                    $($(Self::$name)|+ => $level,)+
                }
            }
        }

        /// The highest feature level that this binary supports.
        pub const FEATURE_LEVEL: u32 = *[$($level),+].last().expect("the table has a level");
    };
}

// Nodes check these levels while they apply the log, so a released level never changes and gains no feature.
features! {
    1 => {
        /// Groups with several replicas.
        Replication,
    }
    2 => {
        /// Generations of a site's history.
        Generations,
    }
    3 => {
        /// Erasures and the deletion of sites.
        Erasures,
        /// A limit on the days that the archive keeps.
        ArchiveRetention,
        /// Audit records of backups.
        BackupRecords,
    }
    4 => {
        /// The removal of a group's replica from a node that no longer hosts it. No code checks it, but it records the level.
        ReplicaRemoval,
    }
    5 => {
        /// Visits that list their events, and the other rules of [`EventFlags::EVENT_LISTS`](crate::EventFlags::EVENT_LISTS).
        EventLists,
        /// Normalized page names, also in goals and rules.
        NormalizedPages,
        /// The deduplication of imported log lines across files.
        LineIds,
        /// Property keys that keep their slots when the settings change.
        StablePropertySlots,
        /// Sales that are attributed to the source of the previous visit.
        KeptSources,
        /// The records of a site, such as segments, annotations and shared links.
        SiteRecords,
        /// The creator of each goal.
        GoalCreators,
        /// Change records that are kept for the mirror, and the removal of the mirror's old tables.
        MirroredChanges,
    }
    6 => {
        /// Alerts and email reports, with their outboxes.
        Notifications,
    }
    7 => {
        /// Placement that puts zones before load, with a lower load limit.
        ZonePlacement,
        /// A metadata group with five voters.
        FiveMetadataVoters,
        /// The settings record of a site.
        SiteConfig,
        /// Records that belong to the whole ring.
        ClusterRecords,
        /// Quotas for one site or for all sites.
        Quotas,
        /// Keys that expire and are revoked with the key that created them.
        ParentKeys,
        /// Site names that are unique regardless of `www.`.
        UniqueWwwNames,
        /// Changes of a site's time zone.
        TimezoneChanges,
        /// The retention of visits, after which daily totals remain.
        VisitRetention,
        /// Erasures that change a generation instead of building a new one.
        ErasureInPlace,
        /// The deletion of a site regardless of the number of open erasures.
        UnlimitedSiteDeletion,
        /// Accounts and teams.
        Accounts,
        /// Session cookies that record that they were set over HTTPS.
        SecureSessionMarker,
        /// Shared links with a password.
        LinkPasswords,
        /// Saved funnels.
        SavedFunnels,
        /// Other products' ids for a site, and their secrets.
        Sources,
        /// Webhooks in the format of a chat service.
        WebhookFormats,
        /// Orders, users, titles and Web Vitals, and the other rules of
        /// [`EventFlags::EXTRAS`](crate::EventFlags::EXTRAS).
        Extras,
        /// A site's reporting currency and the operator's exchange rates.
        ExchangeRates,
        /// Visitor ids that senders without a write key choose.
        ClientIds,
        /// Visitor hashes that cover only the stable part of an IPv6 address.
        NetworkHashes,
        /// The list of a site's imports, and undoing one.
        ImportRecords,
        /// Imports of event files.
        EventFiles,
        /// Imports of other products' daily totals.
        ImportedTotals,
        /// The report options `unrounded` and `empty_buckets`.
        UnroundedReports,
    }
    8 => {
        /// Sites that keep their old visits, because their retention was set before it covered visits.
        KeptVisits,
        /// Deleted sites that can be restored.
        RestorableSites,
        /// The record of the last good backup.
        LastBackup,
        /// The rotation of the ring's certificate authority.
        AuthorityRotation,
        /// The correction of a group's time after a wrong clock has moved it into the future.
        TimeReset,
    }
    9 => {
        /// Events at which nobody is present, orders that change, and the other rules of
        /// [`EventFlags::ORDER_RECORDS`](crate::EventFlags::ORDER_RECORDS).
        OrderRecords,
        /// The totals of orders that remain after their days have expired.
        ExpiredSales,
        /// Erasures that spare the other users of a shared device, and cover a user's other ids.
        SharedDeviceErasure,
    }
    10 => {
        /// Summaries of the expired visits and orders on which the kept days depend.
        Summaries,
        /// Orders that keep the day, the properties and the buyer that a key has sent. See
        /// [`EventFlags::KEYED_ORDERS`](crate::EventFlags::KEYED_ORDERS).
        KeyedOrders,
    }
    11 => {
        /// Events with a key that count although someone has guessed their ids. See
        /// [`EventFlags::GUESSED_IDS`](crate::EventFlags::GUESSED_IDS).
        GuessedIds,
        /// Hours that keep far more distinct values. See [`EventFlags::MANY_VALUES`](crate::EventFlags::MANY_VALUES).
        ManyValues,
    }
    12 => {
        /// Visits that list all their orders. See [`EventFlags::LISTED_ORDERS`](crate::EventFlags::LISTED_ORDERS).
        ListedOrders,
        /// Sales without an order id, whose copies are found by their event id. See
        /// [`EventExtras::has_guessable_id`](crate::EventExtras::has_guessable_id).
        PlainSaleRecords,
        /// The hashed ids of expired orders, by which a further copy is recognized.
        ExpiredOrderIds,
    }
    13 => {
        /// A second copy of the visits of finished days, which scans read faster than their hours.
        JoinedDays,
    }
    14 => {
        /// The lists of visitors and the descriptions of joined days.
        JoinedSupplements,
    }
    15 => {
        /// A row for each visitor with a user, by which a query reads only the users of its period.
        LinkIndex,
    }
    16 => {
        /// The quotas, usage, proved domains and confirmed recipients of teams, and the creators of write keys.
        Tenants,
        /// Limits on what a shared link or a public dashboard shows.
        GuestScopes,
        /// Links that change the address of an account or add a single sign-on identity to it.
        AccountChanges,
        /// HTTPS certificates that the ring obtains by ACME.
        Certificates,
    }
    17 => {
        /// One command with which a node records the progress of many erasures.
        BatchedPurges,
        /// Alerts and email reports that the leaders of the partitions send, instead of the leader of the metadata.
        DistributedNotices,
        /// Rows for the exclusions of finished erasures, which then leave the rules of their site.
        ExclusionRows,
    }
    18 => {
        /// Old rows whose values are in sealed files of the archive.
        SealedHistory,
    }
    19 => {
        /// Partitions that split while the ring serves.
        Splits,
        /// Imports that are undone without rebuilding their site.
        UndoInPlace,
        /// Placement by the measured load and size of the partitions.
        WeightedPlacement,
    }
}
