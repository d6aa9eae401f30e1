//! Resolution of the host names in peer addresses.
//!
//! A slow or failed name server must not cut a node off, so the last result for each name is kept, also across restarts.
//! An outdated result is harmless, because the TLS handshake verifies which node has answered.

use std::{
    collections::{BTreeMap, HashMap},
    fs, io,
    net::SocketAddr,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tokio::{net::lookup_host, time::timeout};

/// How long a connection waits for a lookup if there is no earlier result.
const LOOKUP_WAIT_MAX: Duration = Duration::from_secs(10);
/// How long a connection waits for a lookup before it uses the last result. The lookup continues in the background.
const REFRESH_WAIT_MAX: Duration = Duration::from_millis(200);

type LookupResult = Result<Vec<SocketAddr>, String>;
type Lookup = Box<dyn Fn(String) -> BoxFuture<'static, LookupResult> + Send + Sync>;

/// Resolves `host:port` addresses and remembers the results.
pub(crate) struct Resolver {
    lookup: Lookup,
    known: Mutex<BTreeMap<String, Vec<SocketAddr>>>,
    /// The lookups in progress, at most one for each address.
    pending: Mutex<HashMap<String, Shared<BoxFuture<'static, LookupResult>>>>,
    file: OnceLock<PathBuf>,
}

impl Default for Resolver {
    fn default() -> Self {
        Self::new(Box::new(|address| {
            Box::pin(async move {
                let found = lookup_host(address).await;
                Ok(found.map_err(|error| error.to_string())?.collect())
            })
        }))
    }
}

impl Resolver {
    fn new(lookup: Lookup) -> Self {
        Self {
            lookup,
            known: Mutex::default(),
            pending: Mutex::default(),
            file: OnceLock::new(),
        }
    }

    /// Loads earlier results from `file` and stores new ones in it. Each line has an address and its results. The file
    /// is only a cache, so anything unreadable is ignored.
    pub(crate) fn persist_in(&self, file: PathBuf) {
        let text = fs::read_to_string(&file).unwrap_or_default();
        let entries = text.lines().filter_map(|line| {
            let (address, results) = line.split_once(' ')?;
            let results = results.split(' ').map(|result| result.parse().ok());
            Some((address.to_owned(), results.collect::<Option<_>>()?))
        });
        self.known.lock().extend(entries);
        self.file.get_or_init(|| file);
    }

    /// Returns the socket addresses for `address`.
    pub(crate) async fn resolve(self: &Arc<Self>, address: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(literal) = address.parse() {
            return Ok(vec![literal]);
        }
        let last = self.known.lock().get(address).cloned();
        let wait = match last {
            Some(_) => REFRESH_WAIT_MAX,
            None => LOOKUP_WAIT_MAX,
        };
        let found = timeout(wait, self.start_lookup(address)).await;
        let found = found.unwrap_or_else(|_| Err("the name server does not respond".to_owned()));
        found.or_else(|error| {
            last.ok_or_else(|| io::Error::other(format!("cannot resolve {address}: {error}")))
        })
    }

    /// Starts a lookup unless one is in progress. It runs in its own task, so it finishes even if its caller gives up.
    fn start_lookup(self: &Arc<Self>, address: &str) -> Shared<BoxFuture<'static, LookupResult>> {
        let mut pending = self.pending.lock();
        let lookup = pending.entry(address.to_owned()).or_insert_with(|| {
            let (resolver, address) = (Arc::clone(self), address.to_owned());
            let task = tokio::spawn(async move {
                let found = (resolver.lookup)(address.clone()).await;
                if let Ok(results) = &found {
                    resolver.remember(&address, results);
                }
                resolver.pending.lock().remove(&address);
                found
            });
            let result = task.map(|result| result.unwrap_or_else(|error| Err(error.to_string())));
            result.boxed().shared()
        });
        lookup.clone()
    }

    fn remember(&self, address: &str, results: &[SocketAddr]) {
        let mut known = self.known.lock();
        let previous = known.insert(address.to_owned(), results.to_vec());
        // Name servers rotate their answers, which is no reason to write the file.
        let is_unchanged = previous.is_some_and(|previous| {
            previous.len() == results.len()
                && results.iter().all(|result| previous.contains(result))
        });
        let Some(file) = self.file.get().filter(|_| !is_unchanged) else {
            return;
        };
        let lines = known.iter().map(|(address, results)| {
            let results: Vec<String> = results.iter().map(ToString::to_string).collect();
            format!("{address} {}\n", results.join(" "))
        });
        if let Err(error) = fs::write(file, lines.collect::<String>()) {
            tracing::warn!(%error, file = %file.display(), "cannot store the resolved peer addresses");
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::{Mutex as AsyncMutex, mpsc};

    use super::*;

    const NAME: &str = "node-2.test:7000";

    /// Returns a resolver whose lookups wait for the answers that the test sends.
    fn resolver() -> (Arc<Resolver>, mpsc::UnboundedSender<LookupResult>) {
        let (sender, answers) = mpsc::unbounded_channel();
        let answers = Arc::new(AsyncMutex::new(answers));
        let lookup: Lookup = Box::new(move |_| {
            let answers = Arc::clone(&answers);
            Box::pin(async move { answers.lock().await.recv().await.unwrap() })
        });
        (Arc::new(Resolver::new(lookup)), sender)
    }

    fn at(host: u8) -> Vec<SocketAddr> {
        vec![SocketAddr::from(([192, 0, 2, host], 7000))]
    }

    #[tokio::test]
    async fn last_result_is_used_while_lookups_are_slow_or_fail() {
        let (resolver, answers) = resolver();
        assert_eq!(resolver.resolve("192.0.2.9:7000").await.unwrap(), at(9));
        answers.send(Err("no such name".to_owned())).unwrap();
        let error = resolver.resolve(NAME).await.unwrap_err().to_string();
        assert!(
            error.contains(NAME) && error.contains("no such name"),
            "{error}"
        );
        // The first result may take longer than a connection attempt.
        let slow = async {
            tokio::time::sleep(Duration::from_millis(1_200)).await;
            answers.send(Ok(at(1))).unwrap();
        };
        assert_eq!(tokio::join!(resolver.resolve(NAME), slow).0.unwrap(), at(1));
        answers.send(Err("server failure".to_owned())).unwrap();
        assert_eq!(resolver.resolve(NAME).await.unwrap(), at(1));
        assert_eq!(resolver.resolve(NAME).await.unwrap(), at(1));
        // The lookup that timed out delivers the new address to later connections.
        let late = resolver.start_lookup(NAME);
        answers.send(Ok(at(2))).unwrap();
        late.await.unwrap();
        assert_eq!(resolver.resolve(NAME).await.unwrap(), at(2));
    }

    #[tokio::test]
    async fn results_survive_a_restart_and_damaged_lines_are_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("resolved");
        fs::write(&file, "torn.test:7000 192.0\n\n").unwrap();
        for answer in [Ok(at(1)), Err("server failure".to_owned())] {
            let (resolver, answers) = resolver();
            resolver.persist_in(file.clone());
            answers.send(answer).unwrap();
            assert_eq!(resolver.resolve(NAME).await.unwrap(), at(1));
            assert_eq!(resolver.known.lock().len(), 1);
        }
    }
}
