//! The settings of a client.

use std::{path::PathBuf, time::Duration};

use tonic::metadata::AsciiMetadataValue;

use crate::{
    Client, DropCause, Event, SetupError,
    disk::DiskQueue,
    node::{NodeAddress, tls_connector},
    queue::{BATCH_BYTES_LIMIT, EventQueue, QueueLimits},
    reporter::Reporter,
    storage::Storage,
    stream::StreamSettings,
    worker::WorkerSettings,
};

const MEMORY_QUEUE_BYTES_DEFAULT: u64 = 32 << 20;
const DISK_QUEUE_BYTES_DEFAULT: u64 = 1 << 30;
const DURATION_MAX: Duration = Duration::from_secs(3_600);

/// Configures and starts a [`Client`].
#[must_use]
pub struct ClientBuilder {
    site: String,
    nodes: Vec<String>,
    key: Option<String>,
    ca_certificates: Option<Vec<u8>>,
    is_gzip: bool,
    directory: Option<PathBuf>,
    queue_bytes_max: Option<u64>,
    batch_events_max: usize,
    batch_bytes_max: u64,
    batch_delay: Duration,
    ack_timeout: Duration,
    retry_delay_max: Duration,
    drop_timeout: Duration,
    reporter: Reporter,
}

impl ClientBuilder {
    pub(crate) fn new(site: String, nodes: Vec<String>) -> Self {
        Self {
            site,
            nodes,
            key: None,
            ca_certificates: None,
            is_gzip: false,
            directory: None,
            queue_bytes_max: None,
            batch_events_max: 500,
            batch_bytes_max: 1_000_000,
            batch_delay: Duration::from_millis(200),
            ack_timeout: Duration::from_secs(15),
            retry_delay_max: Duration::from_secs(10),
            drop_timeout: Duration::from_secs(5),
            reporter: Reporter::default(),
        }
    }

    /// Sets the write key. Without one, nodes ignore the address and user agent of each event.
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Trusts these PEM certificates for `https` nodes, instead of the system's.
    pub fn ca_certificates(mut self, pem: impl Into<Vec<u8>>) -> Self {
        self.ca_certificates = Some(pem.into());
        self
    }

    /// Compresses batches with gzip. Default: false.
    pub const fn gzip(mut self, is_enabled: bool) -> Self {
        self.is_gzip = is_enabled;
        self
    }

    /// Keeps the queue in a directory instead of in memory. The next client with that directory sends the remaining events.
    ///
    /// An event survives a crash of the process once [`Client::send`] returns, and a power failure about a second later.
    /// After a crash, some events may be reported a second time, but they count once.
    pub fn disk_queue(mut self, directory: impl Into<PathBuf>) -> Self {
        self.directory = Some(directory.into());
        self
    }

    /// Limits the encoded size of all unacknowledged events. Default: 32 MiB in memory, or 1 GiB on disk.
    pub const fn queue_bytes_max(mut self, bytes: u64) -> Self {
        self.queue_bytes_max = Some(bytes);
        self
    }

    /// Limits the number of events in a batch. Default: 500.
    pub const fn batch_events_max(mut self, events: usize) -> Self {
        self.batch_events_max = events;
        self
    }

    /// Limits the encoded size of a batch, and so of an event. Default: 1 MB; at most 64 MiB.
    pub const fn batch_bytes_max(mut self, bytes: u64) -> Self {
        self.batch_bytes_max = bytes;
        self
    }

    /// Sets how long the first event of a batch waits for more events. Default: 200 ms.
    pub const fn batch_delay(mut self, delay: Duration) -> Self {
        self.batch_delay = delay;
        self
    }

    /// Sets how long a node may take to acknowledge a batch before the client changes to the next node. Default: 15 s.
    pub const fn ack_timeout(mut self, timeout: Duration) -> Self {
        self.ack_timeout = timeout;
        self
    }

    /// Limits the delay between retries, which doubles with each failure. A node may ask for more. Default: 10 s.
    pub const fn retry_delay_max(mut self, delay: Duration) -> Self {
        self.retry_delay_max = delay;
        self
    }

    /// Sets how long dropping a client that is not closed waits for acknowledgements. Default: 5 s.
    pub const fn drop_timeout(mut self, timeout: Duration) -> Self {
        self.drop_timeout = timeout;
        self
    }

    /// Calls a function for every dropped event. By default, a warning is logged with `tracing`.
    ///
    /// The function usually runs on the client's thread, so it must not block or flush.
    pub fn on_dropped(
        mut self,
        report: impl Fn(&Event, &DropCause) + Send + Sync + 'static,
    ) -> Self {
        self.reporter.on_dropped = Box::new(report);
        self
    }

    /// Calls a function for every event that a node has made durable, with the names of the fields that it ignored.
    ///
    /// The function runs on the client's thread, so it must not block or flush.
    pub fn on_stored(mut self, report: impl Fn(&Event, &[String]) + Send + Sync + 'static) -> Self {
        self.reporter.on_stored = Box::new(report);
        self
    }

    /// Starts the client's thread. It connects when the first batch is due, so no node has to be running yet.
    ///
    /// # Errors
    ///
    /// Fails if a setting is invalid, or if the disk queue is unreadable, in use or belongs to another site.
    pub fn start(self) -> Result<Client, SetupError> {
        self.validate()?;
        let nodes = NodeAddress::parse_all(&self.nodes)?;
        let stream = StreamSettings {
            authorization: self.key.as_deref().map(authorization).transpose()?,
            tls: tls_connector(self.ca_certificates.as_deref())?,
            is_gzip: self.is_gzip,
            timeout: self.ack_timeout,
        };
        let queue = self.open_queue()?;
        let settings = WorkerSettings {
            site: self.site,
            retry_delay_max: self.retry_delay_max,
            stream,
        };
        Client::start(settings, nodes, queue, self.reporter, self.drop_timeout)
    }

    fn validate(&self) -> Result<(), SetupError> {
        let is_positive = |duration: Duration| !duration.is_zero() && duration <= DURATION_MAX;
        let (positive, range) = (
            "must be above zero",
            "must be above zero and at most an hour",
        );
        #[rustfmt::skip]
        let checks = [
            ("site", !self.site.trim().is_empty(), "must not be empty"),
            ("nodes", !self.nodes.is_empty(), "must not be empty"),
            ("queue_bytes_max", self.queue_bytes_max != Some(0), positive),
            ("batch_events_max", self.batch_events_max > 0, positive),
            ("batch_bytes_max", (1..=BATCH_BYTES_LIMIT).contains(&self.batch_bytes_max), "must be from 1 byte to 64 MiB"),
            ("batch_delay", self.batch_delay <= DURATION_MAX, "must be at most an hour"),
            ("ack_timeout", is_positive(self.ack_timeout), range),
            ("retry_delay_max", is_positive(self.retry_delay_max), range),
        ];
        match checks.into_iter().find(|(_, is_valid, _)| !is_valid) {
            Some((name, _, problem)) => Err(SetupError::invalid(name, problem)),
            None => Ok(()),
        }
    }

    fn open_queue(&self) -> Result<EventQueue, SetupError> {
        let limits = |queue_bytes_default| QueueLimits {
            queue_bytes_max: self.queue_bytes_max.unwrap_or(queue_bytes_default),
            batch_events_max: self.batch_events_max,
            batch_bytes_max: self.batch_bytes_max,
            batch_delay: self.batch_delay,
        };
        let Some(directory) = self.directory.clone() else {
            let limits = limits(MEMORY_QUEUE_BYTES_DEFAULT);
            return Ok(EventQueue::new(Storage::memory(), Vec::new(), limits));
        };
        let (disk, batches) = DiskQueue::open(&directory, &self.site)
            .map_err(|source| SetupError::DiskQueue { directory, source })?;
        let limits = limits(DISK_QUEUE_BYTES_DEFAULT);
        Ok(EventQueue::new(Storage::Disk(disk), batches, limits))
    }
}

fn authorization(key: &str) -> Result<AsciiMetadataValue, SetupError> {
    let value = format!("Bearer {}", key.trim()).parse::<AsciiMetadataValue>();
    let mut value =
        value.map_err(|_| SetupError::invalid("key", "contains an invalid character"))?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_setting_is_named() {
        let with_node = |node: &str| Client::builder("example.org", [node]);
        let valid = || with_node("http://127.0.0.1:0");
        let mut messages = Vec::new();
        for (builder, expected) in [
            (Client::builder("", ["http://127.0.0.1:0"]), "site "),
            (Client::builder("example.org", [""; 0]), "nodes "),
            (with_node("127.0.0.1:0"), "nodes has \"127.0.0.1:0\""),
            (with_node("ftp://127.0.0.1:0"), "nodes has"),
            (with_node("http://127.0.0.1:0/api"), "nodes has"),
            (with_node("http://127.0.0.1:70000"), "nodes has"),
            (valid().key("a\nb"), "key contains"),
            (valid().ca_certificates("text"), "ca_certificates"),
            (valid().queue_bytes_max(0), "queue_bytes_max"),
            (valid().batch_events_max(0), "batch_events_max"),
            (valid().batch_bytes_max(u64::MAX), "batch_bytes_max"),
            (valid().batch_delay(Duration::MAX), "batch_delay"),
            (valid().ack_timeout(Duration::ZERO), "ack_timeout"),
            (valid().retry_delay_max(Duration::MAX), "retry_delay_max"),
        ] {
            let error = builder.start().unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
            messages.push(error);
        }
        ringtail_testkit::assert_wording("invalid_settings", messages.join("\n"));
        valid().start().unwrap().close(Duration::MAX).unwrap();
    }
}
