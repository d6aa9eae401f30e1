//! Tests of the data that an upgrade or a restorable deletion keeps.

use ringtail_metadata::{Limits, MetadataCommand, MetadataError, NodeAddresses};
use ringtail_proto::{NodeId, SiteId};

use crate::support::{Replica, add_site, domain};

const SITE: SiteId = SiteId(1);

/// Returns a ring of one node with one site, at this feature level.
fn ring_at(level: u32) -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    let (node, addresses) = (NodeId(1), addresses());
    replica
        .run(MetadataCommand::RegisterNode { node, addresses })
        .unwrap();
    upgrade(&mut replica, level);
    replica.run(add_site("shop.example")).unwrap();
    replica
}

fn addresses() -> NodeAddresses {
    NodeAddresses {
        http: "10.0.0.1:8080".into(),
        grpc: "10.0.0.1:7001".into(),
        peer: "10.0.0.1:7000".into(),
    }
}

/// Upgrades the node, and raises the gate as its leader does.
fn upgrade(replica: &mut Replica, feature_level: u32) {
    let describe = MetadataCommand::DescribeNode {
        node: NodeId(1),
        addresses: addresses(),
        zone: String::new(),
        feature_level,
    };
    replica.run(describe).unwrap();
    let level = replica.view().safe_feature_level();
    replica
        .run(MetadataCommand::RaiseFeatureGate { level })
        .unwrap();
}

fn set_days(replica: &mut Replica, archive_days: u32) {
    let command = MetadataCommand::SetArchiveDays {
        site: SITE,
        archive_days,
    };
    replica.run(command).unwrap();
}

/// Returns the days after which the archive is truncated and after which visits expire, as read from the rows.
fn days(replica: &mut Replica) -> (Option<u32>, Option<u32>) {
    replica.reopen();
    let view = replica.view();
    (view.truncation_days(SITE), view.expiry_days(SITE))
}

#[test]
fn retention_from_before_level_7_keeps_visits_until_the_owner_agrees() {
    let mut replica = ring_at(6);
    set_days(&mut replica, 30);
    upgrade(&mut replica, 7);
    assert_eq!(replica.view().feature_gate(), 6);
    upgrade(&mut replica, 8);
    assert_eq!(replica.view().feature_gate(), 8);
    assert_eq!(days(&mut replica), (Some(30), None));
    // A script that sets the number again has not agreed to anything.
    set_days(&mut replica, 40);
    assert_eq!(days(&mut replica), (Some(40), None));
    replica
        .run(MetadataCommand::ExpireVisits { site: SITE })
        .unwrap();
    assert_eq!(days(&mut replica), (None, Some(40)));
}

#[test]
fn retention_that_already_deletes_visits_continues_to_do_so() {
    let mut replica = ring_at(6);
    upgrade(&mut replica, 7);
    set_days(&mut replica, 30);
    upgrade(&mut replica, 8);
    assert_eq!(days(&mut replica), (None, Some(30)));
}

#[test]
fn deleted_site_frees_its_names_and_is_restored_with_those_that_are_still_free() {
    let mut replica = ring_at(8);
    let aliases = vec![domain("old.example"), domain("taken.example")];
    replica
        .run(MetadataCommand::SetAliases {
            site: SITE,
            aliases,
        })
        .unwrap();
    let delete = || MetadataCommand::DeleteSiteRestorably {
        site: SITE,
        placeholder: domain("x.invalid"),
    };
    let restore = || MetadataCommand::RestoreSite { site: SITE };
    replica.run(delete()).unwrap();
    replica.run(delete()).unwrap();
    replica.reopen();
    let deleted_at = replica.view().deleted_site(SITE).unwrap().deleted_at;
    replica.run(add_site("shop.example")).unwrap();
    replica.run(add_site("taken.example")).unwrap();
    assert!(matches!(
        replica.run(restore()),
        Err(MetadataError::SiteExists { .. })
    ));

    replica
        .run(MetadataCommand::DeleteSite { site: SiteId(2) })
        .unwrap();
    replica.run(restore()).unwrap();
    replica.reopen();
    let site = replica.view().site_by_domain("shop.example").unwrap();
    assert_eq!((site.id, site.is_paused), (SITE, false));
    assert_eq!(site.aliases, [domain("old.example")]);

    // A purge that was decided before the restore has no effect, even on a later deletion.
    let purge = |deleted_at| MetadataCommand::PurgeDeletedSite {
        site: SITE,
        deleted_at,
    };
    replica.run(purge(deleted_at)).unwrap_err();
    replica.run(delete()).unwrap();
    replica.run(purge(deleted_at)).unwrap_err();
    let deleted_at = replica.view().deleted_site(SITE).unwrap().deleted_at;
    replica.run(purge(deleted_at)).unwrap();
    replica.reopen();
    let view = replica.view();
    assert!(view.site(SITE).is_none() && view.deleted_sites().is_empty());
    assert_eq!(view.erasures()[1].domain, domain("shop.example"));
}
