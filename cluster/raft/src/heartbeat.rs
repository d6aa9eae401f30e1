//! A single timer that sends the heartbeats of all groups and keeps followers connected to their leaders.
//!
//! Groups with their own timers tick at random phases, which costs one frame per group and peer. A shared timer puts
//! all heartbeats to a peer into one frame. A leader that stops sending heartbeats loses its lease and rejects writes,
//! so single-member groups need them too.

use std::sync::Arc;
use std::time::Duration;

use ringtail_runtime::ticker;

use crate::raft_node::{Groups, open_groups};
use crate::transport::Links;

/// A single-member group needs heartbeats only to renew its lease, which lasts four ticks, so it sends them less often.
const SINGLE_VOTER_HEARTBEAT_TICKS: u32 = 2;

/// Sends heartbeats until the task is aborted.
pub(crate) async fn run(groups: Arc<Groups>, links: Arc<Links>, period: Duration) {
    let mut ticks = ticker(period);
    let mut tick: u32 = 0;
    loop {
        ticks.tick().await;
        tick = tick.wrapping_add(1);
        for group in open_groups(&groups) {
            let leadership = group.watch_leadership().current();
            if !leadership.is_leader {
                group.update_election_timer();
                // A follower sends nothing on this stream, but detects the loss of the leader when the stream breaks.
                if let Some(leader) = leadership.leader {
                    links.ensure_open(leader);
                }
                continue;
            }
            if !tick.is_multiple_of(SINGLE_VOTER_HEARTBEAT_TICKS)
                && group.has_single_voter_in_metrics()
            {
                continue;
            }
            if let Err(error) = group.send_heartbeat().await {
                // A stopped group reports its error to every caller, so a debug message is enough here.
                tracing::debug!(%error, "cannot send a heartbeat");
            }
        }
    }
}
