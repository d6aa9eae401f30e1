//! Tests of the copies by which replicas are compared.

use ringtail_proto::{LogIndex, SiteId, stored::ArchiveChange};
use ringtail_raft::Machine as _;

use super::world::{World, add, run};

#[test]
fn copy_is_taken_at_the_requested_command_and_ignores_later_entries() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 1)]))
            .await;
        world.advance_clock(20);
        process.run_maintenance().await;
        // After the restart, only the rows have site 2.
        process.kill().await;
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        let early = world.log.append_change(ArchiveChange::default());
        let sites = vec![SiteId(1), SiteId(2)];
        let mut copy = process.partition.request_copy(early.position.index, sites);
        process.apply(early).await;
        assert!(copy.try_recv().is_err());

        let first = process.hash(1).await;
        let command = world.log.append_change(ArchiveChange::default());
        let index: LogIndex = command.position.index;
        let later = world.log.append_events(&[add(1, 3)]);
        process.raft.apply(vec![command, later]).await.unwrap();
        world.advance_clock(20);
        process.run_maintenance().await;
        let copy = copy.await.unwrap();
        assert_eq!(copy.index, index);
        let hashes = copy
            .hashes()
            .into_iter()
            .map(|(_, hash)| hash.unwrap().exact);
        assert_eq!(Vec::from_iter(hashes), [first, process.hash(2).await]);
        assert_ne!(process.hash(1).await, first);
    });
}
