//! Reads from a bucket through the disk cache.

use std::{fs, path::PathBuf, time::Duration};

use ringtail_checkpoint::{GroupStore as _, StoreError};
use ringtail_testkit::{
    s3::{BUCKET, S3Server, SECRET},
    wire::{FaultProxy, LinkBehavior},
};
use tokio::time::{sleep, timeout};

use crate::replica::{APPLIED, CACHE_BYTES, Replica, key, value};

async fn start() -> (S3Server, FaultProxy, Replica) {
    let server = S3Server::start().await;
    let proxy = FaultProxy::start(server.port).await;
    let replica = Replica::new(
        &server.directory.path().join(BUCKET),
        S3Server::location_at(proxy.port, "", SECRET),
    );
    (server, proxy, replica)
}

fn chunks(replica: &Replica) -> Vec<PathBuf> {
    fs::read_dir(replica.cache.path())
        .unwrap()
        .map(|it| it.unwrap().path())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cache_is_bounded_survives_damage_and_drops_released_files() {
    let (_server, _proxy, replica) = start().await;
    let (rows, files) = (replica.fill(5, 30), replica.seal(u64::MAX));
    assert!(files[0].bytes > 2 * CACHE_BYTES && replica.rows().unwrap() == rows);
    let cached: u64 = chunks(&replica)
        .iter()
        .map(|it| it.metadata().unwrap().len())
        .sum();
    assert!((1..=CACHE_BYTES).contains(&cached), "{cached}");
    for bytes in [10, 1 << 20] {
        chunks(&replica)
            .iter()
            .for_each(|it| fs::write(it, vec![0xee; bytes]).unwrap());
        assert!(replica.rows().unwrap() == rows);
    }
    replica.group().release(&files[0], APPLIED).unwrap();
    assert!(chunks(&replica).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_affects_only_uncached_rows_and_ends_by_itself() {
    let (_server, proxy, replica) = start().await;
    let rows = replica.fill(1, 30);
    replica.seal(u64::MAX);
    let get = |day| replica.group().snapshot().get(&key(1, day));
    get(0).unwrap();
    proxy.always(LinkBehavior::Refused);
    assert!(matches!(get(18), Err(StoreError::Sealed { .. })));
    assert!(get(1).unwrap() == Some(value(1)));
    proxy.always(LinkBehavior::Healthy);
    let recovered = async {
        while get(18).is_err() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_secs(60), recovered).await.unwrap();
    assert!(replica.rows().unwrap() == rows);
}
