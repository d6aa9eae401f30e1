//! Reaching the leader of group 0 from any node, in time.

use std::time::Duration;

use bytes::Bytes;
use ringtail_proto::{ErrorKind, LogIndex, NodeId};
use ringtail_raft::RaftError;
use tokio::time::{Instant, timeout, timeout_at};

use crate::{
    error::MetadataError,
    handle::{
        consensus::{Written, from_raft},
        leader_link::{Ask, LinkError},
        metadata::Metadata,
    },
    ring::group_placement::METADATA_GROUP,
};

/// Pauses between tries: the first, and the most.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A node without contact to the majority for so long is cut off.
const CONTACT_AGE_MAX: Duration = Duration::from_secs(3);
/// So long it is tried all the same, two elections: a node that stood still or has just ceased to lead only seems cut off.
const CUT_OFF_WAIT_MAX: Duration = Duration::from_secs(2);
const NO_MAJORITY: &str =
    "most nodes of the ring do not answer: start them, `ringtail status` says which";

/// Why one try came to nothing.
enum Failure {
    /// Another try may do better, and can do no harm.
    Passing(MetadataError),
    /// Another try would end alike, or the entry may be carried out already.
    Final(MetadataError),
}

impl Metadata {
    /// Asks until there is an answer that this node's directory shows, or the deadline is reached.
    pub(crate) async fn ask(&self, ask: &Ask) -> Result<Written, MetadataError> {
        let deadline = Instant::now() + self.deadline;
        let (mut pause, mut is_in_doubt) = (PAUSE_MIN, false);
        // The first of the tries in a row that found this node cut off, and its time.
        let mut cut_off: Option<(usize, Instant)> = None;
        for attempt in 0.. {
            let leader = self.group.leader();
            let (error, is_final) = match timeout_at(deadline, self.ask_once(ask, attempt)).await {
                Ok(Ok(written)) => return self.shown(ask, written, deadline).await,
                Ok(Err(Failure::Final(error))) => (error, true),
                Ok(Err(Failure::Passing(error))) => (error, false),
                Err(_elapsed) => (
                    ask.unfinished("the leader did not answer in time".to_owned()),
                    true,
                ),
            };
            tracing::debug!(%error, "metadata: a try failed");
            is_in_doubt |= matches!(ask, Ask::Write { .. }) && error.kind() == ErrorKind::InDoubt;
            let now = Instant::now();
            cut_off = self
                .is_cut_off()
                .then_some(cut_off.unwrap_or((attempt, now)));
            // A node that has just started has had no contact to grow old.
            let wait_max = match self.group.contact_age() {
                Some(_) => CUT_OFF_WAIT_MAX,
                None => CUT_OFF_WAIT_MAX + CONTACT_AGE_MAX,
            };
            let is_hopeless = cut_off.is_some_and(|(first, since)| {
                attempt - first >= self.voters().len() && now - since >= wait_max
            });
            if is_final || is_hopeless || now + pause >= deadline {
                return Err(last_word(error, is_in_doubt, cut_off.is_some()));
            }
            // Whichever comes first: somebody else leads, or it is time to ask again.
            let _ = timeout(pause, self.group.leader_changed(leader)).await;
            pause = PAUSE_MAX.min(pause * 2);
        }
        Err(ask.unfinished("the leader was asked for ever".to_owned()))
    }

    /// Never for starts and duties, which wait for the majority.
    fn is_cut_off(&self) -> bool {
        self.is_impatient
            && self
                .group
                .contact_age()
                .is_none_or(|age| age > CONTACT_AGE_MAX)
    }

    fn voters(&self) -> Vec<NodeId> {
        let placement = self.directory().placement();
        let place = placement.get(&METADATA_GROUP);
        let voters = place.map_or(&*self.first_guesses, |place| &place.voters);
        voters.to_vec()
    }

    /// A leader that this node does not hear of may still be there: one that came back at another address is known to
    /// nobody until it has said so.
    fn guess(&self, attempt: usize) -> Option<NodeId> {
        let voters = self.voters();
        voters.get(attempt % voters.len().max(1)).copied()
    }

    async fn ask_once(&self, ask: &Ask, attempt: usize) -> Result<Written, Failure> {
        let is_cut_off = self.is_cut_off();
        if self.group.is_leader() {
            // An entry in its log would be in doubt until the others are back.
            if is_cut_off {
                let message = NO_MAJORITY.to_owned();
                return Err(Failure::Passing(MetadataError::Unavailable { message }));
            }
            let answer = match ask {
                Ask::Write { entry, .. } => self.group.propose(entry.clone()).await,
                Ask::Read => self.group.read_index().await.map(Written::at),
            };
            return answer.map_err(|error| ask.failed_here(error));
        }
        let heard = self.group.leader().filter(|_| !is_cut_off);
        let Some(leader) = heard.or_else(|| self.guess(attempt)) else {
            let message = "group 0 has no leader now".to_owned();
            return Err(Failure::Passing(MetadataError::Unavailable { message }));
        };
        let answer = match ask {
            Ask::Write { entry, .. } => self.link.propose(leader, entry.clone()).await,
            Ask::Read => self.link.read_index(leader).await.map(Written::at),
        };
        answer.map_err(|error| ask.failed_there(error))
    }

    /// What the leader has applied, this node applies a moment later.
    async fn shown(
        &self,
        ask: &Ask,
        written: Written,
        deadline: Instant,
    ) -> Result<Written, MetadataError> {
        let mut applied = self.machine.applied();
        let reached = applied.wait_for(|index| *index >= written.index);
        match timeout_at(deadline, reached).await {
            Ok(Ok(_)) => Ok(written),
            _ => Err(ask.unfinished(format!(
                "this node has not applied entry {} yet",
                written.index
            ))),
        }
    }
}

impl Ask {
    fn failed_here(&self, error: RaftError) -> Failure {
        let is_passing = match error {
            RaftError::NotLeader { .. } | RaftError::NoQuorum { .. } => true,
            RaftError::InDoubt { .. } => self.is_repeatable(),
            _ => false,
        };
        Failure::new(is_passing, from_raft(error))
    }

    fn failed_there(&self, error: LinkError) -> Failure {
        match error {
            LinkError::NotWritten(message) => {
                Failure::Passing(MetadataError::Unavailable { message })
            }
            LinkError::InDoubt(message) => {
                Failure::new(self.is_repeatable(), MetadataError::InDoubt { message })
            }
            LinkError::Refused(error) => Failure::Final(error),
        }
    }

    /// The deadline was reached with the question on its way.
    fn unfinished(&self, message: String) -> MetadataError {
        match self {
            Self::Write { .. } => MetadataError::InDoubt { message },
            Self::Read => MetadataError::Unavailable { message },
        }
    }

    const fn is_repeatable(&self) -> bool {
        match self {
            Self::Write { is_repeatable, .. } => *is_repeatable,
            Self::Read => true,
        }
    }
}

impl Failure {
    const fn new(is_passing: bool, error: MetadataError) -> Self {
        if is_passing {
            Self::Passing(error)
        } else {
            Self::Final(error)
        }
    }
}

impl Written {
    /// The answer to a read.
    const fn at(index: LogIndex) -> Self {
        Self {
            reply: Bytes::new(),
            index,
        }
    }
}

/// The error of all tries together, of which this is the last one's.
fn last_word(error: MetadataError, is_in_doubt: bool, is_cut_off: bool) -> MetadataError {
    let message = match error {
        MetadataError::Unavailable { message } | MetadataError::InDoubt { message } => message,
        refusal => return refusal,
    };
    let message = match (is_cut_off, is_in_doubt) {
        (false, _) => message,
        (true, true) => NO_MAJORITY.to_owned(),
        (true, false) => format!("{NO_MAJORITY}; nothing was changed"),
    };
    match is_in_doubt {
        true => MetadataError::InDoubt { message },
        false => MetadataError::Unavailable { message },
    }
}
