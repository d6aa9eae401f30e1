//! Tests with a real S3 client and server connected through a faulty proxy: successful writes are stored correctly,
//! failed writes return errors, and no wrong data is read.

use std::{fs, time::Duration};

use futures::TryStreamExt as _;
use ringtail_archive::{Archive, ArchiveError, ArchiveOptions, BuiltObject, verify};
use tokio::time::{sleep, timeout};

use crate::{
    common::{
        log::{LogGenerator, build_objects},
        s3::{S3Server, SECRET},
        wire::{FaultProxy, LinkBehavior},
    },
    stores::large,
};

struct Setup {
    proxy: FaultProxy,
    archive: Archive,
    /// The same archive, bypassing the proxy.
    direct: Archive,
    server: S3Server,
}

/// Creates both archives with this retry limit.
async fn setup(retry_ms_max: u64) -> Setup {
    let server = S3Server::start().await;
    let proxy = FaultProxy::start(server.port).await;
    let options = |port| ArchiveOptions {
        retry_ms_max,
        attempt_ms_max: 20_000,
        part_bytes_max: 5 << 20,
        cached_bytes_max: 0,
        ..ArchiveOptions::new(S3Server::location_at(port, "ring", SECRET))
    };
    let direct = Archive::open(options(server.port), "ring").await.unwrap();
    let archive = Archive::open(options(proxy.port), "ring").await.unwrap();
    Setup {
        archive,
        direct,
        server,
        proxy,
    }
}

fn objects() -> Vec<BuiltObject> {
    let log = LogGenerator::new(5, 3).entries(120);
    log.chunks(40)
        .flat_map(|part| build_objects(1, part))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn intermittent_network_faults_lose_nothing() {
    let setup = setup(120_000).await;
    let pause = Duration::from_millis(1);
    let broken = [
        vec![LinkBehavior::Busy; 3],
        vec![
            LinkBehavior::TruncateRequest(0),
            LinkBehavior::TruncateRequest(700),
            LinkBehavior::TruncateRequest(2_000),
        ],
        vec![
            LinkBehavior::TruncateResponse(0),
            LinkBehavior::TruncateResponse(10),
            LinkBehavior::TruncateResponse(100),
        ],
        vec![
            LinkBehavior::Refused,
            LinkBehavior::Busy,
            LinkBehavior::TruncateRequest(1_500),
            LinkBehavior::Refused,
        ],
        vec![LinkBehavior::Slow(pause); 4],
    ];
    for (object, behaviors) in objects().iter().zip(broken.iter().cycle()) {
        setup.proxy.plan(behaviors);
        setup.archive.put(object).await.unwrap();
        let is_slow = behaviors
            .iter()
            .all(|behavior| matches!(behavior, LinkBehavior::Slow(_)));
        assert!(
            is_slow || setup.proxy.is_plan_done(),
            "all of {behaviors:?} were used"
        );
        assert_eq!(
            setup.archive.get(&object.object).await.unwrap(),
            object.bytes
        );
        verify(&setup.direct, &object.object).await.unwrap();
    }
    setup.proxy.plan(&[]);
    let listed: Vec<_> = setup.direct.list("v1").try_collect().await.unwrap();
    let parquet = listed
        .iter()
        .filter(|listed| listed.path.ends_with("parquet"));
    assert_eq!(
        parquet.count(),
        objects().len(),
        "no partial object is left"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_persistent_network_fault_is_reported_and_the_write_succeeds_later() {
    let setup = setup(1_500).await;
    let object = objects().swap_remove(0);
    for behavior in [
        LinkBehavior::Busy,
        LinkBehavior::TruncateRequest(900),
        LinkBehavior::TruncateResponse(20),
        LinkBehavior::Refused,
    ] {
        setup.proxy.always(behavior);
        for _ in 0..3 {
            let error = setup.archive.put(&object).await.unwrap_err();
            assert!(matches!(error, ArchiveError::Unavailable { .. }), "{error}");
            match setup.direct.get(&object.object).await {
                Ok(bytes) => assert_eq!(bytes, object.bytes, "all of it or nothing"),
                Err(error) => assert!(matches!(error, ArchiveError::Missing { .. }), "{error}"),
            }
        }
        setup.proxy.always(LinkBehavior::Healthy);
        setup.archive.put(&object).await.unwrap();
        verify(&setup.archive, &object.object).await.unwrap();
        let path = std::str::from_utf8(&object.object.path).unwrap();
        setup.direct.delete(path).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_objects_transfer_both_ways_at_five_megabits() {
    let setup = setup(0).await;
    let short_timeout = ArchiveOptions {
        attempt_ms_max: 500,
        ..setup.archive.options().clone()
    };
    let archive = Archive::open(short_timeout, "ring").await.unwrap();
    // One KiB per 1.6 ms, which the timer rounds up to at least 2 ms.
    setup
        .proxy
        .always(LinkBehavior::Slow(Duration::from_micros(1_600)));
    archive.put(&large(2 << 20)).await.unwrap();
    // This takes over 30 seconds, the S3 client's default timeout.
    let object = large(16 << 20);
    setup.direct.put(&object).await.unwrap();
    assert_eq!(archive.get(&object.object).await.unwrap(), object.bytes);
}

#[tokio::test(flavor = "multi_thread")]
async fn parts_of_a_failed_upload_are_removed() {
    let setup = setup(1_000).await;
    let parts = || {
        let files = fs::read_dir(setup.server.directory.path()).unwrap();
        let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.starts_with(".upload")).count()
    };
    // The last part arrives, the others do not.
    setup.proxy.always(LinkBehavior::TruncateRequest(4 << 20));
    let object = large(13 << 20);
    let error = setup.archive.put(&object).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Unavailable { .. }), "{error}");
    setup.proxy.always(LinkBehavior::Healthy);
    let removed = async {
        while parts() > 0 {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_secs(30), removed)
        .await
        .expect("all parts are removed");
    setup.archive.put(&object).await.unwrap();
    assert_eq!(parts(), 0);
}
