//! Whether the ring still counts on this node.
//!
//! Nobody tells a node that it was removed, and an old copy of a data directory does not know what it has forgotten. So a
//! node asks the others: before its groups say a word, and as long as it runs. Copies are known by their age: a node grows
//! older at each start and once a minute, writes that down, tells it, and remembers what the others tell.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::future::{join_all, pending};
use parking_lot::Mutex;
use ringtail_metadata::MetadataView;
use ringtail_peers::Peers;
use ringtail_proto::{
    NodeId,
    wire::peer::{VitalsReply, VitalsRequest, look_client::LookClient},
};
use ringtail_runtime::spawn_blocking;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};
use tonic::{Code, Status};

use crate::{
    data_directory::{DataDirectory, DataDirectoryError, read_ages, write_ages},
    error::{MembershipError, MembershipErrorKind},
};

/// How long a start waits for the others. When all nodes start at once nobody answers, and they are asked again later.
const START_WAIT_MAX: Duration = Duration::from_millis(500);
/// A node that is just taking note of a new one may refuse it for a moment.
const DOUBT: Duration = Duration::from_millis(50);
/// A copy of a running node that is younger than this is not known as one.
const GROWTH_INTERVAL: Duration = Duration::from_secs(60);

/// What the others say of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Word {
    /// Nobody has answered yet.
    Nothing,
    /// It is one of them.
    Member,
    /// It was removed.
    Left,
    /// They have known it older.
    OldCopy,
}

/// Whether the ring still counts on this node.
pub struct Standing {
    node: NodeId,
    directory: PathBuf,
    /// The greatest that each node has told; this one's own is on the disk before it is here.
    ages: Mutex<BTreeMap<NodeId, u64>>,
    word: watch::Sender<Word>,
}

impl Standing {
    /// Reads what the last run wrote down.
    ///
    /// # Errors
    /// When the file is not what was written.
    pub fn open(data: &DataDirectory) -> Result<Self, DataDirectoryError> {
        Self::of(data.identity.node, data.path())
    }

    fn of(node: NodeId, directory: &Path) -> Result<Self, DataDirectoryError> {
        Ok(Self {
            node,
            directory: directory.to_owned(),
            ages: Mutex::new(read_ages(directory)?),
            word: watch::Sender::new(Word::Nothing),
        })
    }

    /// Asks everybody whom this node knows, for a start.
    ///
    /// # Errors
    /// When the ring does not count on this node.
    pub async fn ask_all(
        &self,
        peers: &Peers,
        directory: &MetadataView,
    ) -> Result<(), MembershipError> {
        // The last thing that it heard may have been that.
        let own = directory.node(self.node);
        if own.is_some_and(|own| !own.is_member()) {
            self.hear(Word::Left);
        } else {
            self.ask_around(peers).await;
        }
        self.objection().map_or(Ok(()), Err)
    }

    async fn ask_around(&self, peers: &Peers) {
        let nodes = peers.nodes().into_iter();
        let asked = join_all(nodes.map(|node| self.ask(peers, node)));
        // Whoever has answered by then has been heard.
        let _ = timeout(START_WAIT_MAX, asked).await;
    }

    /// Asks a node how it is, and hears what it says of this one.
    pub async fn ask(&self, peers: &Peers, node: NodeId) -> Option<VitalsReply> {
        let mut client = LookClient::new(peers.channel(node)?);
        let request = VitalsRequest { age: self.age() };
        let asked = client.vitals(request).await;
        if asked.as_ref().is_err_and(is_refusal) {
            sleep(DOUBT).await;
            let again = client.vitals(request).await;
            if again.as_ref().is_err_and(is_refusal) {
                self.hear(Word::Left);
            }
        }
        let reply = asked.ok()?.into_inner();
        self.hear(match reply.caller_age > self.age() {
            true => Word::OldCopy,
            false => Word::Member,
        });
        Some(reply)
    }

    /// Another node has told its age; returns the greatest that it ever told.
    pub fn note_age(&self, node: NodeId, age: u64) -> u64 {
        let mut ages = self.ages.lock();
        let known = ages.entry(node).or_default();
        *known = age.max(*known);
        *known
    }

    /// Grows older as long as the others agree; runs until it is aborted. A copy that nobody has heard of yet would
    /// otherwise come to be as old as the node that it was taken from.
    pub async fn live(&self, peers: &Peers) {
        let mut word = self.word.subscribe();
        while word.wait_for(|word| *word == Word::Member).await.is_ok() {
            match self.grow().await {
                // From now on copies that were taken before are known as such.
                Ok(()) => self.ask_around(peers).await,
                Err(error) => tracing::warn!(error, "the node's age is not written down"),
            }
            sleep(GROWTH_INTERVAL).await;
        }
    }

    async fn grow(&self) -> Result<(), String> {
        let mut ages = self.ages.lock().clone();
        let age = self.age().saturating_add(1);
        ages.insert(self.node, age);
        let directory = self.directory.clone();
        let written = spawn_blocking(move || write_ages(&directory, &ages)).await;
        written
            .map_err(|error| error.to_string())?
            .map_err(|error| error.to_string())?;
        self.ages.lock().insert(self.node, age);
        Ok(())
    }

    fn age(&self) -> u64 {
        let ages = self.ages.lock();
        ages.get(&self.node).copied().unwrap_or_default()
    }

    /// One objection is enough, and there is no way back.
    fn hear(&self, said: Word) {
        self.word.send_if_modified(|word| {
            let is_news = *word != said && matches!(word, Word::Nothing | Word::Member);
            if is_news {
                *word = said;
            }
            is_news
        });
    }

    /// Waits until the ring does not count on this node any more, and says why.
    pub async fn lost(&self) -> MembershipError {
        let mut word = self.word.subscribe();
        loop {
            if let Some(objection) = self.objection() {
                return objection;
            }
            if word.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    fn objection(&self) -> Option<MembershipError> {
        let node = self.node;
        match *self.word.borrow() {
            Word::Nothing | Word::Member => None,
            Word::Left => {
                let message = format!("node {node} has left the ring, and takes nothing more");
                Some(MembershipError::new(MembershipErrorKind::Left, message))
            }
            Word::OldCopy => Some(MembershipError::damaged(format!(
                "{} is an old copy of node {node}, which the ring has known with more: start with an empty directory and \
                 a join token",
                self.directory.display()
            ))),
        }
    }
}

/// Nodes of the ring refuse only those who have its certificate and have left.
fn is_refusal(status: &Status) -> bool {
    status.code() == Code::PermissionDenied
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);

    #[tokio::test]
    async fn a_node_remembers_its_age_and_the_greatest_that_others_told() {
        let directory = tempfile::tempdir().unwrap();
        let open = || Standing::of(NODE, directory.path()).unwrap();
        let standing = open();
        assert_eq!(standing.note_age(NodeId(1), 7), 7);
        standing.grow().await.unwrap();
        let again = open();
        assert_eq!(again.age(), 1);
        assert_eq!(again.note_age(NodeId(1), 6), 7);
    }

    #[tokio::test]
    async fn an_age_that_cannot_be_written_is_not_told() {
        let directory = tempfile::tempdir().unwrap();
        let standing = Standing::of(NODE, &directory.path().join("absent")).unwrap();
        assert!(standing.grow().await.is_err());
        assert_eq!(standing.age(), 0);
    }

    #[tokio::test]
    async fn one_objection_ends_a_node_whatever_others_say() {
        for (said, exit) in [
            (Word::Left, MembershipErrorKind::Left),
            (Word::OldCopy, MembershipErrorKind::DataDirectory),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let standing = Standing::of(NODE, directory.path()).unwrap();
            for word in [Word::Member, said, Word::Member] {
                standing.hear(word);
            }
            assert_eq!(standing.lost().await.kind, exit);
        }
    }
}
