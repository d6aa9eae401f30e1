//! Tests of the Rust client with real nodes.

use std::{
    fs,
    io::Write as _,
    os::unix::process::ExitStatusExt as _,
    process::Command,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use reqwest::Method;
use ringtail_client::{Client, ClientBuilder, DropCause, Event};
use ringtail_proto::wire::v1::{
    ListSitesRequest, QueryRequest, admin_client::AdminClient, reports_client::ReportsClient,
};
use rustix::process::{Signal, getpid, kill_process};
use serde_json::json;
use tonic::{Request, codec::CompressionEncoding};

use crate::support::{
    TestNode,
    ring::{BROWSER, SITE, TIMEOUT, ring_of_three, wait_for_count, wait_until},
};

/// Everything that a client has reported.
#[derive(Default)]
struct Reports {
    stored: AtomicUsize,
    left_out: Mutex<Vec<String>>,
    dropped: Mutex<Vec<(String, DropCause)>>,
}

impl Reports {
    fn start(builder: ClientBuilder) -> (Client, Arc<Self>) {
        let reports = Arc::new(Self::default());
        let (stored, dropped) = (reports.clone(), reports.clone());
        let builder = builder
            .on_stored(move |_, left_out| {
                stored.stored.fetch_add(1, Relaxed);
                stored.left_out.lock().unwrap().extend_from_slice(left_out);
            })
            .on_dropped(move |event, cause| {
                let mut dropped = dropped.dropped.lock().unwrap();
                dropped.push((event.visitor.clone(), cause.clone()));
            });
        (builder.start().unwrap(), reports)
    }

    fn stored(&self) -> usize {
        self.stored.load(Relaxed)
    }

    /// Returns the visitor and the cause of each event that was dropped since the last call.
    fn take_dropped(&self) -> Vec<(String, DropCause)> {
        std::mem::take(&mut self.dropped.lock().unwrap())
    }
}

async fn node_with_site(arguments: &[&str], environment: &[(&str, &str)]) -> TestNode {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), arguments, environment);
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    node
}

fn builder(node: &TestNode) -> ClientBuilder {
    Client::builder(SITE, [&node.grpc]).key(node.token())
}

fn view(visitor: &str) -> Event {
    Event {
        name: "pageview".to_owned(),
        url: format!("https://{SITE}/"),
        visitor: visitor.to_owned(),
        user_agent: BROWSER.to_owned(),
        ..Event::default()
    }
}

fn send_views(client: &Client, count: usize) {
    for number in 0..count {
        client
            .send(view(&format!("visitor {}", number % 50)))
            .unwrap();
    }
}

#[tokio::test]
async fn events_count_once_when_one_node_hangs_and_the_next_is_killed() {
    let (mut nodes, token) = ring_of_three().await;
    let builder = Client::builder(SITE, nodes.iter().map(|node| &node.grpc))
        .key(&token)
        .batch_events_max(10)
        .ack_timeout(Duration::from_secs(3));
    let (client, reports) = Reports::start(builder);
    send_views(&client, 100);
    client.flush(TIMEOUT).unwrap();

    // The node reads these batches after it resumes, when another node has already stored them.
    nodes[0].freeze();
    send_views(&client, 100);
    client.flush(TIMEOUT).unwrap();
    nodes[0].thaw();

    send_views(&client, 2_000);
    wait_until(async || reports.stored() > 200).await;
    send_views(&client, 1_000);
    let _data = nodes.remove(1).kill();
    send_views(&client, 100);
    client.close(TIMEOUT).unwrap();
    assert_eq!((reports.stored(), reports.take_dropped()), (3_300, vec![]));
    for node in &nodes {
        wait_for_count(node, &token, 3_300).await;
    }
}

#[tokio::test]
async fn a_disk_queue_survives_a_crash_a_torn_write_and_a_close() {
    const NAME: &str = "rust_client::a_disk_queue_survives_a_crash_a_torn_write_and_a_close";
    const CHILD: &str = "RINGTAIL_TEST_CRASHING_CLIENT";
    if let Ok(arguments) = std::env::var(CHILD) {
        return send_and_crash(serde_json::from_str(&arguments).unwrap());
    }
    let node = node_with_site(&[], &[]).await;
    let folder = tempfile::tempdir().unwrap();
    let arguments = json!([node.grpc, node.token(), folder.path()]);
    let mut child = Command::new(std::env::current_exe().unwrap());
    child
        .args([NAME, "--exact"])
        .env(CHILD, arguments.to_string());
    let crashed = child.output().unwrap();
    assert_eq!(crashed.status.signal(), Some(9), "{crashed:?}");
    let batch_files = || {
        let paths = fs::read_dir(folder.path())
            .unwrap()
            .map(|entry| entry.unwrap().path());
        paths
            .filter(|path| path.extension().is_some())
            .collect::<Vec<_>>()
    };
    // Two of the six batches were deleted. The third is stored, but the crash came before its deletion.
    assert_eq!(batch_files().len(), 4);
    let last = batch_files().into_iter().max().unwrap();
    let torn = &fs::read(&last).unwrap()[..30];
    let mut file = fs::File::options().append(true).open(&last).unwrap();
    file.write_all(torn).unwrap();

    // A wrong key loses nothing either.
    let (client, reports) = Reports::start(builder(&node).key("wrong").disk_queue(folder.path()));
    send_views(&client, 7);
    wait_for_error(&client, "unauthenticated").await;
    client.close(Duration::ZERO).unwrap_err();
    assert_eq!((reports.stored(), reports.take_dropped()), (0, vec![]));

    let (client, reports) = Reports::start(builder(&node).disk_queue(folder.path()));
    client.close(TIMEOUT).unwrap();
    let damaged = (String::new(), DropCause::Damaged { bytes: 30 });
    assert_eq!(
        (reports.stored(), reports.take_dropped()),
        (207, vec![damaged])
    );
    assert!(batch_files().is_empty());
    wait_for_count(&node, &node.token(), 307).await;
}

/// Queues 300 events, and kills the process while the third batch is reported.
fn send_and_crash([node, key, directory]: [String; 3]) {
    let stored = AtomicUsize::new(0);
    let builder = Client::builder(SITE, [&node])
        .key(key)
        .disk_queue(directory)
        .batch_events_max(50)
        .on_stored(move |_, _| {
            if stored.fetch_add(1, Relaxed) == 120 {
                kill_process(getpid(), Signal::KILL).unwrap();
            }
        });
    let client = builder.start().unwrap();
    client.set_nodes([""; 0]).unwrap();
    send_views(&client, 300);
    client.set_nodes([node]).unwrap();
    client.close(TIMEOUT).unwrap();
}

async fn wait_for_error(client: &Client, text: &str) {
    let error = || client.flush(Duration::ZERO).unwrap_err().to_string();
    wait_until(async || error().contains(text)).await;
}

#[tokio::test]
async fn every_dropped_event_is_reported_with_its_cause() {
    let node = node_with_site(&[], &[]).await;
    let (client, reports) = Reports::start(builder(&node).queue_bytes_max(2_000));
    let send = |visitor: &str, change: fn(&mut Event)| {
        let mut event = view(visitor);
        change(&mut event);
        client.send(event)
    };
    send("bot", |it| it.user_agent = "Googlebot/2.1".to_owned()).unwrap();
    send("trimmed", |it| {
        it.props = (0..31)
            .map(|key| (key.to_string(), "a".to_owned()))
            .collect()
    })
    .unwrap();
    send("invalid", |it| it.ip = "nowhere".to_owned()).unwrap();
    send("old", |it| it.time_unix_ms = 1_600_000_000_000).unwrap();
    send("first copy", |it| it.id_text = "order-1".to_owned()).unwrap();
    send("second copy", |it| it.id_text = "order-1".to_owned()).unwrap();
    client.flush(TIMEOUT).unwrap();
    let rejected = |visitor: &str, reason: &str, detail: &str| {
        let (reason, detail) = (reason.to_owned(), detail.to_owned());
        (visitor.to_owned(), DropCause::Rejected { reason, detail })
    };
    let expected = [
        rejected("bot", "bot", ""),
        rejected("invalid", "malformed", "ip: must be an IP address"),
        rejected("old", "too_late", ""),
    ];
    assert_eq!(
        (reports.stored(), reports.take_dropped()),
        (3, expected.to_vec())
    );
    assert_eq!(*reports.left_out.lock().unwrap(), ["props"]);
    wait_for_count(&node, &node.token(), 2).await;

    node.freeze();
    send("unacknowledged", |it| it.title = "a".repeat(1_000)).unwrap();
    send("no room", |it| it.title = "a".repeat(1_000)).unwrap_err();
    client.close(Duration::from_millis(100)).unwrap_err();
    send("after closing", |_| {}).unwrap_err();
    let expected = [
        ("no room".to_owned(), DropCause::QueueFull),
        ("unacknowledged".to_owned(), DropCause::Closed),
        ("after closing".to_owned(), DropCause::Closed),
    ];
    assert_eq!(reports.take_dropped(), expected);
}

#[tokio::test]
async fn a_batch_above_the_limits_of_a_node_is_split() {
    let node = node_with_site(&[], &[]).await;
    for is_gzip in [false, true] {
        let builder = builder(&node)
            .gzip(is_gzip)
            .batch_events_max(10_000)
            .batch_bytes_max(10_000_000)
            .batch_delay(TIMEOUT);
        let (client, reports) = Reports::start(builder);
        send_views(&client, 1_100);
        client.flush(TIMEOUT).unwrap();
        send_views(&client, 2);
        let title = "a".repeat(4_000_000);
        client
            .send(Event {
                title,
                ..view("huge")
            })
            .unwrap();
        send_views(&client, 1);
        client.close(TIMEOUT).unwrap();
        let dropped = reports.take_dropped();
        let is_expected =
            matches!(&dropped[..], [(visitor, DropCause::TooLarge(_))] if visitor == "huge");
        assert!(is_expected, "{dropped:?}");
        assert_eq!(reports.stored(), 1_103);
    }
    wait_for_count(&node, &node.token(), 2_206).await;
}

#[tokio::test]
async fn a_rate_limited_client_waits_as_long_as_the_node_asks() {
    let node = node_with_site(&[], &[("RINGTAIL_SITE_EVENTS_PER_SECOND_MAX", "100")]).await;
    let builder = builder(&node)
        .batch_events_max(200)
        .batch_delay(TIMEOUT)
        .retry_delay_max(Duration::from_millis(1));
    let client = builder.start().unwrap();
    // The first batch uses up the burst, and each further one has to wait for two seconds. A new node on a busy
    // machine can take that long for its first batch, so there are three.
    send_views(&client, 600);
    client.close(TIMEOUT).unwrap();
    wait_for_count(&node, &node.token(), 600).await;
    let rejections = node
        .prometheus_value("ringtail_collect_refused_total{kind=\"rate_limited\"}")
        .await;
    assert!((1..=4).contains(&rejections), "{rejections}");
}

#[tokio::test]
async fn tls_works_and_events_are_sent_after_the_delay_and_on_drop() {
    let folder = tempfile::tempdir().unwrap();
    let [certificate, key] = ["chain.pem", "key.pem"].map(|name| folder.path().join(name));
    crate::tls::issue(&certificate, &key);
    let [certificate_file, key_file] = [&certificate, &key].map(|path| path.to_str().unwrap());
    let node = node_with_site(
        &["--tls-cert", certificate_file, "--tls-key", key_file],
        &[],
    )
    .await;
    let untrusting =
        || Client::builder(SITE, [node.grpc.replace("http:", "https:")]).key(node.token());
    let trusting = || untrusting().ca_certificates(fs::read(&certificate).unwrap());

    let client = untrusting().drop_timeout(Duration::ZERO).start().unwrap();
    send_views(&client, 1);
    wait_for_error(&client, "certificate").await;

    // A callback that panics does not stop the client.
    let client = trusting()
        .on_stored(|_, _| panic!("expected"))
        .start()
        .unwrap();
    for count in 1..=2 {
        send_views(&client, 1);
        wait_for_count(&node, &node.token(), count).await;
    }

    let (client, reports) =
        Reports::start(trusting().batch_delay(10 * TIMEOUT).drop_timeout(TIMEOUT));
    send_views(&client, 3);
    drop(client);
    assert_eq!(reports.stored(), 3);
    wait_for_count(&node, &node.token(), 5).await;
}

#[tokio::test]
async fn the_other_services_accept_gzip_and_name_the_kind_of_an_error() {
    let node = node_with_site(&[], &[]).await;
    let kind = |status: tonic::Status| {
        status
            .metadata()
            .get("ringtail-error-kind")
            .cloned()
            .unwrap()
    };
    let mut admin = AdminClient::connect(node.grpc.clone()).await.unwrap();
    assert_eq!(
        kind(admin.list_sites(ListSitesRequest {}).await.unwrap_err()),
        "unauthenticated"
    );
    let reports = ReportsClient::connect(node.grpc.clone()).await.unwrap();
    let mut reports = reports.send_compressed(CompressionEncoding::Gzip);
    let request = |json: String| {
        let mut request = Request::new(QueryRequest { json });
        let key = format!("Bearer {}", node.token().trim()).parse().unwrap();
        request.metadata_mut().insert("authorization", key);
        request
    };
    let query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": "all"});
    reports.query(request(query.to_string())).await.unwrap();
    assert_eq!(
        kind(
            reports
                .query(request(" ".repeat(1 << 20)))
                .await
                .unwrap_err()
        ),
        "too_large"
    );
}
